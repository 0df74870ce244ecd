"""The linter finds where a submission begins, and reports findings only on the lines that it changes."""

import os
import shutil
import subprocess
import sys

import pytest

import harness

sys.path.insert(0, str(harness.ROOT / "tests/tidy"))

import changes  # noqa: E402
import clang_tidy  # noqa: E402

pytestmark = pytest.mark.ours
FUNCTIONS = "".join(f"int function_{i}() {{ return {i}; }}\n" for i in range(10))


class Repository:
    def __init__(self, root):
        self.root = root
        self.git("init", "--initial-branch=main")

    def git(self, *arguments, hour=0):
        date = f"{1_700_000_000 + 3600 * hour} +0000"
        environment = os.environ | {"GIT_CONFIG_GLOBAL": os.devnull, "GIT_AUTHOR_DATE": date, "GIT_COMMITTER_DATE": date}
        command = ["git", "-c", "user.name=Test", "-c", "user.email=test@example.invalid", *arguments]
        return subprocess.run(command, cwd=self.root, env=environment, capture_output=True, text=True, check=True).stdout.strip()

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)

    def commit(self, hour=0):
        self.git("add", "--all")
        self.git("commit", "--allow-empty", "--message", f"At hour {hour}", hour=hour)
        return self.git("rev-parse", "HEAD")


@pytest.fixture
def repository(tmp_path):
    return Repository(tmp_path)


def test_the_base_is_the_given_commit_or_the_upstream_or_three_hours_back(repository):
    commits = {hour: repository.commit(hour) for hour in (0, 5, 8, 9, 10)}
    assert changes.find_base(repository.root)[0] == commits[5]
    assert changes.find_base(repository.root, first_base=commits[0])[0] == commits[5]
    assert changes.find_base(repository.root, first_base=commits[8])[0] == commits[8]

    repository.git("branch", "upstream")
    repository.git("branch", "--set-upstream-to=upstream")
    assert changes.find_base(repository.root)[0] == commits[5], "in a fresh clone the upstream is HEAD itself"
    repository.git("branch", "--force", "upstream", commits[9])
    assert changes.find_base(repository.root)[0] == commits[9]
    assert changes.find_base(repository.root, commits[0])[0] == commits[0]


def test_an_unknown_base_is_an_error(repository):
    repository.commit()
    with pytest.raises(changes.NoBase, match="too short"):
        changes.find_base(repository.root)
    with pytest.raises(changes.NoBase, match="not a commit"):
        changes.find_base(repository.root, "missing")


def test_moves_includes_and_comments_are_not_changed_code(repository):
    repository.write("old/moved.cc", '#include "old/a.h"\n' + FUNCTIONS)
    repository.write("edited.cc", "int a;\nint b;\nint c;\n")
    repository.write("shortened.py", "import os\nprint(os.name)\n")
    repository.write("deleted.py", "import sys\n")
    base = repository.commit()
    (repository.root / "old/moved.cc").unlink()
    (repository.root / "deleted.py").unlink()
    repository.write("new/moved.cc", '// A new comment.\n#include "new/a.h"\n' + FUNCTIONS)
    repository.write("edited.cc", "int a;\n\nlong b;\nint c;\n")
    repository.write("shortened.py", "print(os.name)\n")
    repository.commit()
    repository.write("untracked.h", "int d;")
    assert changes.changed_lines(repository.root, base) == {"edited.cc": [3], "shortened.py": [], "untracked.h": [1]}


def test_clang_tidy_reports_only_the_given_lines(repository, capsys):
    shutil.copy(harness.ROOT / ".clang-tidy", repository.root)
    repository.write("node/a.h", "inline int* old_null() { return 0; }\ninline int* new_null() { return 0; }\n")
    repository.write("node/a.cc", "int main() { return 0; }\nint crash() { int* p = nullptr; return *p; }\n")
    repository.write("node/b.cc", "int main() { return 1; }\n")
    assert clang_tidy.check(repository.root, {"node/a.cc": [1], "node/b.cc": [1]}, ["-std=c++23"])
    assert not clang_tidy.check(repository.root, {"node/a.h": [2], "node/a.cc": [2]}, ["-std=c++23"])
    findings = [line for line in capsys.readouterr().out.splitlines() if ": error: " in line]
    assert len(findings) == 2, findings
    assert "a.cc:2:" in findings[0] and "clang-analyzer-core.NullDereference" in findings[0]
    assert "a.h:2:" in findings[1] and "modernize-use-nullptr" in findings[1]
