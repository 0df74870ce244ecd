"""The archiver takes an upload for a success only if it knows that, however it was started and whatever the store replies."""

import contextlib
import hashlib
import http.server
import json
import os
import pathlib
import subprocess
import threading
from collections.abc import Callable, Iterator

import pytest

from archive import PARENTS, SOURCE, Archiver, digest_of, next_second
from archive_load import archived_state, close_segment
from harness import Workspace, poll
from s3_server import rclone_program

pytestmark = pytest.mark.ours
Reply = tuple[int, dict[str, str], bytes]


def with_rclone_script(archiver: Archiver, script: str) -> None:
    """Runs these shell commands before each rclone."""
    program = archiver.space.subfolder("programs") / "rclone"
    program.write_text(f'#!/bin/sh\n{script}\nexec {rclone_program()} "$@"\n')
    program.chmod(0o755)
    archiver.environment["PATH"] = f"{program.parent}:{os.environ['PATH']}"


@pytest.mark.parametrize("parent", [name for name in PARENTS if name != "host"])
def test_the_files_of_failed_uploads_stay_in_the_spool(space: Workspace, parent: str) -> None:
    node, outage = space.node("node", SOURCE), space.folder / "outage"
    archiver = Archiver(space, [node], location=f":local:{space.subfolder('store')}", parent=parent)
    outage.write_text("exit 1")
    with_rclone_script(archiver, f'(true &)\ncase "$*" in *" copy "*) . {outage};; esac')  # Each call leaves an orphan.
    assert "trial upload" in archiver.check_config().stdout
    archiver.start()
    node.pipeline([("SET", "order", "paid")])
    poll(lambda: archiver.metric("upload_failures_total"), 60, "an upload fails")
    second, digest = next_second() + 1, digest_of(node)
    outage.write_text("kill -KILL $$")
    failures = archiver.metric("upload_failures_total")
    close_segment(node)
    poll(lambda: archiver.metric("upload_failures_total") > failures + 1, 60, "rclone is killed")
    assert archiver.metric("newest_timestamp_seconds") == 0 and archiver.metric("spool_bytes") > 0
    assert "Cannot upload" in archiver.process.log()

    outage.write_text("")
    archived_state(archiver, node)
    assert archiver.restored_digest(second) == digest and node.info("stats")["sync_full"] == 1
    poll(lambda: not archiver.process.children(), 60, "no zombie remains")
    archiver.stop()
    archiver.backup("verify")
    outage.write_text("exit 1")
    assert "Cannot download" in archiver.backup("verify", check=False).stdout


@contextlib.contextmanager
def mock_store(reply: Callable[[str, str, bytes], Reply]) -> Iterator[str]:
    """Yields the URL of a server on loopback, which passes the method, path and body of each request to `reply`."""

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def serve(self) -> None:
            status, headers, body = reply(self.command, self.path, self.rfile.read(int(self.headers.get("Content-Length", 0))))
            self.send_response(status)
            for name, value in ({"Content-Length": str(len(body))} | headers).items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(body)

        do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = serve

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,)).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


def trial_upload(space: Workspace, remote: str, name: str = "store") -> subprocess.CompletedProcess:
    rclone_program()
    config = space.folder / "rclone.conf"
    config.write_text(f"[store]\n{remote}")
    return Archiver(space, location=f"{name}:backups/shop", conf=f"archive-node 127.0.0.1 1\narchive-rclone-config {config}\n").check_config()


@pytest.mark.parametrize("refusal, keeps", [(403, True), (501, True), (403, False)], ids=["s3", "r2", "forgetful"])
def test_an_upload_is_checked_although_the_bucket_does_not_serve_versions(space: Workspace, refusal: int, keeps: bool) -> None:
    objects: dict[str, bytes] = {}

    def reply(method: str, path: str, body: bytes) -> Reply:
        key = path.partition("?")[0]
        if "versionId" in path:
            return refusal, {}, b""
        if method == "PUT":
            objects.update({key: body} if keeps else {})
            return 200, {"ETag": hashlib.md5(body).hexdigest(), "x-amz-version-id": "1"}, b""
        if method == "HEAD" and key in objects:
            return 200, {"ETag": hashlib.md5(objects[key]).hexdigest(), "Content-Length": str(len(objects[key]))}, b""
        return 204 if method == "DELETE" else 404, {}, b""

    with mock_store(reply) as url:
        trial = trial_upload(space, f"type = s3\nprovider = Other\nendpoint = {url}\naccess_key_id = key\nsecret_access_key = secret\n")
    assert (trial.returncode == 0) == keeps, trial.stdout


@pytest.mark.parametrize("name, removal", [("store", "b2_delete_file_version"), ("store,hard_delete=false", "b2_hide_file")])
def test_files_on_backblaze_b2_are_hidden_only_on_request(space: Workspace, name: str, removal: str) -> None:
    calls: list[str] = []

    def reply(method: str, path: str, _: bytes) -> Reply:
        calls.append(path.rpartition("/")[2])
        if method == "HEAD":
            return 200 if "upload" in calls and "trial" in path else 404, {"x-bz-file-id": "1", "x-bz-upload-timestamp": "1"}, b""
        allowed = {"bucketId": "1", "bucketName": "backups"}
        api = {"apiUrl": url, "downloadUrl": url, "allowed": allowed}
        return 200, {}, json.dumps(api | {"buckets": [allowed], "uploadUrl": f"{url}/upload", "fileId": "1", "contentLength": 46}).encode()

    with mock_store(reply) as url:
        trial = trial_upload(space, f"type = b2\nendpoint = {url}\naccount = key\nkey = secret\n", name)
    assert trial.returncode == 0 and calls[-1] == removal, (calls, trial.stdout)


@pytest.mark.parametrize("line", ["archive-to ~/backups", "archive-to $HOME/backups", "archive-to :local:${HOME}/backups",
                                  "archive-rclone-config ~/rclone.conf"])
def test_a_path_that_a_shell_should_have_expanded_is_refused(space: Workspace, line: str) -> None:
    archiver = Archiver(space, conf=f"archive-node 127.0.0.1 1\n{line}\n")
    checked = archiver.check_config()
    assert checked.returncode == 1 and "Only a shell expands" in checked.stdout, checked.stdout
    assert archiver.start(wait=False).process.wait_exit() != 0
    assert not [path for path in pathlib.Path(archiver.directory).iterdir() if path.is_dir()]
