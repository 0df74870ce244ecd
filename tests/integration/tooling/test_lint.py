"""The linter checks every line that has changed since the recorded commit, and only a complete, passing run advances that record."""

import os
import shutil
import subprocess
import sys

import pytest

import harness

sys.path.insert(0, str(harness.ROOT / "tests/tidy"))

import changes  # noqa: E402
import clang_tidy  # noqa: E402
import lint_record  # noqa: E402
import merged_names  # noqa: E402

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


@pytest.fixture
def project(repository):
    """A repository with its own copy of the linter, whose first commit is recorded."""
    shutil.copytree(harness.ROOT / "tests/tidy", repository.root / "tests/tidy")
    lint_record.advance(repository.root, repository.commit())
    repository.commit()
    return repository


def lint(root, *arguments):
    done = subprocess.run([sys.executable, "-B", root / "tests/tidy/lint.py", *arguments], env=os.environ | {"HOLDFAST_LINT_BASE": ""},
                          capture_output=True, text=True, check=False)
    return done.returncode, done.stdout + done.stderr


def test_a_finding_in_a_day_old_commit_fails_in_a_fresh_clone(project, tmp_path_factory):
    project.write("planted.py", "import os\n")
    for hour in (1, 12, 25):
        project.commit(hour)
    clone = tmp_path_factory.mktemp("clone")
    project.git("clone", ".", clone)
    status, output = lint(clone)
    assert status == 1 and "planted.py:1" in output


def test_only_a_complete_passing_lint_of_a_committed_tree_is_recorded(project):
    recorded = lint_record.read(project.root)
    project.write("planted.py", "import os\n")
    project.commit()
    assert lint(project.root, "--record")[0] == 1
    for partial in ("--base=HEAD", "--all", "node"):
        assert lint(project.root, "--record", partial)[0] == 2
    project.write("planted.py", "print()\n")
    status, output = lint(project.root, "--record")
    assert status == 2 and "Commit your changes" in output
    fixed = project.commit()
    assert lint(project.root)[0] == 0
    assert lint_record.read(project.root) == recorded

    assert lint(project.root, "--record")[0] == 0
    assert lint_record.read(project.root) == fixed
    assert "0 C++ files and 0 Python files" in lint(project.root)[1]


def test_a_commit_during_the_lint_prevents_the_record(project):
    linted = project.commit(1)
    project.commit(2)
    with pytest.raises(lint_record.Unusable, match="HEAD changed"):
        lint_record.advance(project.root, linted)


def test_an_unusable_base_is_an_error(project):
    assert lint(project.root, "--base=missing")[0] == 2
    unrelated = project.git("commit-tree", "-m", "Unrelated", "HEAD^{tree}")
    for text, reason in (("HEAD", "full hash"), ("1" * 40, "not an ancestor"), (unrelated, "not an ancestor")):
        project.write(lint_record.NAME, text)
        status, output = lint(project.root)
        assert status == 2 and reason in output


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


def test_a_local_name_that_changes_the_meaning_of_a_later_file_is_found(repository: Repository) -> None:
    shared = "constexpr int kSet = 8; struct Shape {}; namespace node { int twice(long); }\n"
    repository.write("a.cc", "namespace node { namespace { constexpr int kSet = 1; struct Shape {}; int twice(int) { return kSet; } } }\n")
    repository.write("b.cc", "namespace node {\nint flags = kSet;\nShape shape;\nint four = twice(2);\n}\n")
    for order, lines in (("ab", ["2", "3", "4"]), ("ba", [])):
        repository.write("unit.cc", shared + "".join(f'#include "{name}.cc"\n' for name in order))
        assert [leak.split(":")[1] for leak in merged_names.leaks(repository.root / "unit.cc", ["-std=c++23"])] == lines


def test_a_move_or_a_deletion_selects_the_units_of_its_directories(repository: Repository) -> None:
    directories = ("node/from", "node/to", "node/shortened", "node/total", "sentinel/core")
    units = [repository.root / f"unit_{number}.cxx" for number in range(len(directories))]
    for unit, directory in zip(units, directories):
        repository.write(f"{directory}/a.cc", FUNCTIONS)
        unit.write_text(f'#include "{repository.root / directory}/a.cc"\n')
    base = repository.commit()
    repository.git("mv", "node/from/a.cc", "node/to/b.cc")
    repository.write("node/shortened/a.cc", FUNCTIONS.partition("\n")[2])
    assert merged_names.affected(repository.root, units, changes.touched_files(repository.root, base)) == units[:3]
    assert merged_names.affected(repository.root, units, ["node/CMakeLists.txt"]) == units[:4]
