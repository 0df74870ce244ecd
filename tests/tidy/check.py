#!/usr/bin/env -S python3 -B
"""The architecture's rules that a compiler does not check. Prints each breach as file:line: text; exit 1 if there is any.

  arrows      a folder includes only the folders that it names in CMake, all named there before it, and names no others
              (also who may include Asio, Beast, prometheus-cpp and Boost.Program_options)
  homes       clocks, random numbers, files and threads only where they live
  private     no C++ file includes a library's `detail`, `impl`, `internal` or `bits` headers, or names its private namespaces
  headers     each header compiles alone: its .cc includes it first (the build proves the rest), or it is compiled here
  docs        each path that README.md and docs/ name exists, and each heading that they link to
  skips       tests/yardstick/README.md shows the skips of the public suite that tests/yardstick/skips.txt lists
  words       no unfinished-work marks, no paths of somebody's machine
  format      all C++ is as clang-format-22 writes it (`clang-format-22 -i FILE` fixes a file)
  types       mypy finds nothing in the Python outside tests/, and new files there have annotations
  ceilings    the product, its failover core and the manual are no larger than ceilings.py allows
  excuses     each excuse of a simulator is explained in its directory, and there are no more than excuses.py allows
  sizes       files over 500 lines are listed, as a warning

`check.py <rule>...` runs only those.
"""

import concurrent.futures
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

import ceilings
import excuses
import private_names

ROOT = pathlib.Path(__file__).resolve().parents[2]
LAYERS = {"common": {"common"}, "node": {"common", "node"}, "sentinel": {"common", "sentinel"}}
IO_FOLDERS = r"common/(net|tls|http|server|handlers)/|([a-z]+|sentinel/(proxy|cli))/io/|(node|sentinel)/main\.cc"
# An included library and the only places for it.
LIBRARY_HOMES = {
    r"boost/(asio|beast)": IO_FOLDERS,
    r"prometheus/": r"common/metrics/",
    r"boost/program_options": r"common/config/",
    r"luajit": r"node/scripting/lua/",
    r"re2/": r"node/json/path/",
}
# What is called, a name for it, and the only places for it. `io` folders drive the pure code, so they may do all.
CALL_HOMES = [
    (r"(steady|system|high_resolution)_clock::now|\bclock_gettime\s*\(|\bgettimeofday\s*\(|(?<![\w.>])time\s*\((NULL|nullptr|0|&)",
     "reads a clock", r"common/(time|log)/|([a-z]+|sentinel/(proxy|cli))/io/"),
    (r"std::random_device|(?<![\w.:>])s?rand\s*\(|\bgetrandom\s*\(|\barc4random", "makes random numbers",
     r"common/base/random|([a-z]+|sentinel/(proxy|cli))/io/"),
    (r"(?<!\w)fopen\s*\(|(?<![\w)>])::open(at)?\s*\(|std::[io]?fstream|std::filesystem::(remove|rename|create)",
     "touches a file", r"common/(fs|log|process)/|([a-z]+|sentinel/(proxy|cli))/io/"),
    (r"std::(jthread|thread|mutex|condition_variable)\b", "uses threads",
     r"common/(http|log|memory|net|tls|server|fs|process)/|([a-z]+|sentinel/(proxy|cli))/io/|(node|sentinel)/main\.cc|node/(formats|snapshot|persistence)/"),
    (r"std::(counting|binary)_semaphore\b|\bsem_t\b", "uses a semaphore other than process::Semaphore", r"common/process/semaphore\."),
]
LONG_FILE = 500


def sources(*folders, suffixes=(".h", ".cc")):
    for folder in folders:
        for path in sorted((ROOT / folder).rglob("*")):
            if path.suffix in suffixes and path.is_file():
                yield path


def relative(path):
    return path.relative_to(ROOT).as_posix()


def without_comments(text):
    """The text with comments and string literals blanked, line numbers kept."""

    def blank(match):
        return re.sub(r"[^\n]", " ", match.group())

    return re.sub(r'//[^\n]*|/\*.*?\*/|"(?:[^"\\\n]|\\.)*"', blank, text, flags=re.S)


def line_of(text, offset):
    return text.count("\n", 0, offset) + 1


def declared_folders():
    """What each folder DEPENDS on, in the order in which CMake reads the folders."""
    folders = {}
    for top in LAYERS:
        text = re.sub(r"#[^\n]*", "", (ROOT / top / "CMakeLists.txt").read_text())
        lists = {name: [prefix + word for word in words.split()] for name, words, prefix in
                 re.findall(r"set\((\w+) ([^)]*)\)\s*list\(TRANSFORM \1 PREPEND ([\w/]+)\)", text)}
        for variable, loop_list in re.findall(r"foreach\((\w+) \$\{(\w+)\}\)", text):
            lists[variable] = lists[loop_list]
        for call in re.findall(r"holdfast_library\(([^)]*)\)", text):
            call = re.sub(r" GENERATED \S+", "", call)
            words = [word for item in call.split()
                     for word in (lists[item[2:-1]] if item.startswith("${") else [item])]
            first = call.split()[0]
            names = lists[first[2:-1]] if first.startswith("${") else words[:1]
            depends = " ".join(words).partition(" DEPENDS ")[2].partition(" LIBRARIES ")[0].split()
            folders.update({name: depends for name in names})
    return folders


def check_folders():
    folders = declared_folders()
    order = list(folders)
    used = {name: set() for name in folders}
    for path in sources(*LAYERS):
        name = relative(path)
        folder = path.parent.relative_to(ROOT).as_posix()
        if folder not in folders:
            continue  # main.cc and the like
        for match in re.finditer(r'^\s*#\s*include\s+"([^"]+)/[^"/]+"', path.read_text(), re.M):
            other = match.group(1)
            used[folder].add(other)
            if other not in (folder, *folders[folder]):
                yield f"{name}:{line_of(path.read_text(), match.start())}: {folder} does not name {other} in CMake"
    for folder, depends in folders.items():
        for other in depends:
            where = f"{folder.split('/')[0]}/CMakeLists.txt:1"
            if other not in order[: order.index(folder)]:
                yield f"{where}: {folder} depends on {other}, which does not stand before it"
            # The families of commands share one list, and who lists them all links them without a header; so does a folder
            # that has only folders.
            elif other not in used[folder] and not folder.startswith("node/commands") and any((ROOT / folder).glob("*.*")):
                yield f"{where}: {folder} includes nothing of {other}"


def check_arrows():
    yield from check_folders()
    for path in sources(*LAYERS):
        name = relative(path)
        text = path.read_text()
        for match in re.finditer(r'^\s*#\s*include\s+(?:"([^"]+)"|<([^>]+)>)', text, re.M):
            ours, library = match.groups()
            where = f"{name}:{line_of(text, match.start())}"
            if ours:
                layer = ours.split("/")[0]
                if layer not in LAYERS[name.split("/")[0]]:
                    yield f"{where}: {name.split('/')[0]} must not include {ours}"
                elif not (ROOT / ours).is_file():
                    yield f"{where}: {ours} does not exist (name files from the root)"
            for pattern, home in LIBRARY_HOMES.items():
                if library and re.match(pattern, library) and not re.match(home, name):
                    yield f"{where}: <{library}> is not for this folder"


def check_homes():
    for path in sources(*LAYERS):
        name = relative(path)
        text = without_comments(path.read_text())
        for pattern, what, home in CALL_HOMES:
            if re.match(home, name):
                continue
            for match in re.finditer(pattern, text):
                yield f"{name}:{line_of(text, match.start())}: {what} outside its home: {match.group().strip()}"


def check_private():
    for path in tracked_files():
        if path.suffix in (".h", ".cc"):
            text = path.read_text()
            for match in private_names.uses(text, without_comments(text)):
                yield f"{relative(path)}:{line_of(text, match.start())}: `{match.group().strip()}` uses a library's internals"


def check_headers():
    compiler = [os.environ.get("CXX", "g++")]
    if shutil.which("ccache"):
        compiler.insert(0, "ccache")
    headers = []
    for header in sources(*LAYERS, suffixes=(".h",)):
        implementation = header.with_suffix(".cc")
        if header.stem != "pch" and implementation.is_file():
            first = re.search(r'^\s*#\s*include\s+["<]([^">]+)', implementation.read_text(), re.M)
            if first and first.group(1) == relative(header):
                continue
            yield f"{relative(implementation)}:1: must include {relative(header)} first"
        headers.append(header)
    with tempfile.TemporaryDirectory() as folder:

        def compile_alone(header):
            unit = pathlib.Path(folder) / (relative(header).replace("/", "__") + ".cc")
            unit.write_text(f'#include "{relative(header)}"\n')
            done = subprocess.run(
                [*compiler, "-std=c++23", "-Wall", "-Wextra", "-I", str(ROOT), "-c", unit.name, "-o", unit.name + ".o"],
                cwd=folder, capture_output=True, text=True, check=False,
            )
            return None if done.returncode == 0 else f"{relative(header)}:1: does not compile alone:\n{done.stderr[:1500]}"

        with concurrent.futures.ThreadPoolExecutor(int(os.environ.get("JOBS", "2"))) as pool:
            yield from filter(None, pool.map(compile_alone, headers))


def anchors(page):
    """What links to the page's headings end in."""
    text = re.sub(r"^```.*?^```$", "", page.read_text(), flags=re.M | re.S)
    return {re.sub(r"[^\w -]", "", heading).lower().replace(" ", "-") for heading in re.findall(r"^#+ (.+)$", text, re.M)}


def check_docs():
    tops = "common|node|sentinel|configs|tests|deploy|docs"
    for path in [ROOT / "README.md", *sorted((ROOT / "docs").rglob("*.md"))]:
        if not path.is_file():
            continue
        text = path.read_text()
        for match in re.finditer(rf"(?<![\w/.-])(?:\./)?((?:{tops})/[\w./*<>{{}},-]+)", text):
            named = match.group(1).rstrip(".,")
            if re.search(r"[*<>{}]", named):
                named = re.split(r"[^/]*[*<>{}]", named)[0]
            if not (ROOT / named).exists():
                yield f"{relative(path)}:{line_of(text, match.start())}: {match.group(1)} does not exist"
        for match in re.finditer(r"\]\((?![a-z]+:)([^)#\s]*)(?:#([^)]*))?\)", text):
            target = path.parent / match.group(1) if match.group(1) else path
            if not target.exists():
                yield f"{relative(path)}:{line_of(text, match.start())}: link to {match.group(1)}, which does not exist"
            elif match.group(2) and match.group(2) not in anchors(target):
                yield f"{relative(path)}:{line_of(text, match.start())}: no heading of {target.name} makes the anchor #{match.group(2)}"


def check_skips():
    sys.path.insert(0, str(ROOT / "tests/yardstick"))
    import skip_list  # pylint: disable=import-outside-toplevel

    return skip_list.breaches()


def tracked_files():
    listed = subprocess.run(
        ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=ROOT, capture_output=True, check=False
    )
    if listed.returncode == 0:
        names = listed.stdout.decode().split("\0")
    else:  # an exported tree
        names = [relative(p) for p in ROOT.rglob("*") if "build" not in p.parts and "node_modules" not in p.parts]
    return [ROOT / name for name in names if name and (ROOT / name).is_file()]


def check_words():
    unfinished = re.compile(r"\b(TODO|FIXME|XXX)\b")
    machine = re.compile(r"(?<![\w.$}])/(work|home/\w{2,}|root|Users/\w+)/[\w.-]+")
    for path in tracked_files():
        name = relative(path)
        if name.startswith(("tests/tidy/", "LICENSE")) or path.suffix in (".png", ".rdb", ".aof"):
            continue
        text = path.read_text(errors="replace")
        for match in unfinished.finditer(text):
            yield f"{name}:{line_of(text, match.start())}: {match.group()}"
        for match in machine.finditer(text):
            yield f"{name}:{line_of(text, match.start())}: a path of somebody's machine: {match.group()}"


def check_sizes():
    for path in sources(*LAYERS, "tests"):
        if "node_modules" in path.parts:
            continue
        lines = path.read_text().count("\n")
        if lines > LONG_FILE:
            print(f"warning: {relative(path)} has {lines} lines: what is its second concept?")
    return ()


def check_format():
    files = [str(path) for path in tracked_files() if path.suffix in (".h", ".cc")]

    def breaches(batch):
        command = ["clang-format-22", "--dry-run", *batch]
        done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True)
        return [line.replace(f"{ROOT}/", "") for line in done.stderr.splitlines() if ": warning:" in line]

    with concurrent.futures.ThreadPoolExecutor(int(os.environ.get("JOBS", "2"))) as pool:
        for found in pool.map(breaches, [files[i:i + 40] for i in range(0, len(files), 40)]):
            yield from found


def check_types():
    files = [path for path in tracked_files() if path.suffix == ".py" and not relative(path).startswith("tests/")]
    command = ["mypy", f"--config-file={ROOT}/tests/tidy/mypy.ini", f"--cache-dir={os.devnull}", *map(str, files)]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    yield from [line for line in done.stdout.splitlines() if ": error:" in line] if done.returncode == 1 else []
    if done.returncode > 1:
        yield f"mypy failed: {done.stdout}{done.stderr}"


RULES = {
    "arrows": check_arrows, "homes": check_homes, "docs": check_docs, "skips": check_skips, "words": check_words, "sizes": check_sizes,
    "format": check_format, "types": check_types, "private": check_private, "ceilings": lambda: ceilings.breaches(ROOT),
    "headers": check_headers, "excuses": lambda: excuses.breaches(ROOT),
}


def main():
    chosen = sys.argv[1:] or list(RULES)
    if not set(chosen) <= RULES.keys():
        print(__doc__)
        return 2
    breaches = 0
    for rule in chosen:
        found = list(RULES[rule]())
        breaches += len(found)
        for breach in found:
            print(f"[{rule}] {breach}")
    print(f"{breaches} breaches")
    return 1 if breaches else 0


if __name__ == "__main__":
    sys.exit(main())
