"""Writes container images from this machine's programs and their libraries, so that the bed needs no registry or builder."""

import hashlib
import io
import json
import pathlib
import platform
import re
import subprocess
import tarfile


def _archive(files):
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        for name, content in files.items():
            member = tarfile.TarInfo(name.lstrip("/"))
            member.size, member.mode = len(content), 0o755
            archive.addfile(member, io.BytesIO(content))
    return buffer.getvalue()


def _place_of(library: str) -> str:
    """Returns where a program in /usr/bin finds this library. The image has no ld.so.cache that could name other directories."""
    if library.startswith(("/lib", "/usr/lib")):
        return library
    return "/usr/lib/" + ("holdfast/" if "/lib/holdfast/" in library else "") + pathlib.Path(library).name


def image_of(name, programs, entry_point=()):
    """Returns what `docker save` would write for an image with these programs in /usr/bin."""
    files = {"/etc/nsswitch.conf": b"hosts: files dns\n"}
    for program in map(pathlib.Path, programs):
        content = files[f"/usr/bin/{program.name}"] = program.read_bytes()
        if content.startswith(b"#!/bin/sh\n"):
            program = pathlib.Path("/bin/sh")
            files[str(program)] = program.read_bytes()
        for library in re.findall(r"(/\S+) \(0x", subprocess.check_output(["ldd", program], text=True)):
            files[_place_of(library)] = pathlib.Path(library).read_bytes()
    layer = _archive(files)
    config = {
        "os": "linux",
        "architecture": {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()],
        "config": {"User": "101:102", "Env": ["PATH=/usr/bin"], "Entrypoint": list(entry_point)},
        "rootfs": {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(layer).hexdigest()}"]},
    }
    manifest = [{"RepoTags": [name], "Config": "config", "Layers": ["layer"]}]
    return _archive({"manifest.json": json.dumps(manifest).encode(), "config": json.dumps(config).encode(), "layer": layer})
