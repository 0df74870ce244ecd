"""deploy/install-packages with the real apt, dpkg and systemd, on a throwaway machine whose only source has made-up packages."""

import contextlib
import re
import shutil
import subprocess
from collections.abc import Iterator

import pytest

import machines
from harness import ROOT

pytestmark = pytest.mark.ours
SCRIPT, PACKAGES = ROOT / "deploy/install-packages", ROOT / "deploy/packages.txt"
BOOST = "libboost{boost}-dev"
# This is what debhelper generates for a service, in short.
POSTINST = """#!/bin/sh -e
update-rc.d NAME defaults
if deb-systemd-helper --quiet was-enabled NAME.service; then deb-systemd-helper enable NAME.service; fi
systemctl daemon-reload
deb-systemd-invoke restart NAME.service || true
"""
INIT_SCRIPT = "#!/bin/sh\n### BEGIN INIT INFO\n# Provides: NAME\n# Default-Start: 2 3 4 5\n# Default-Stop: 0 1 6\n### END INIT INFO\n"
UNIT = "[Service]\nExecStartPre=touch /run/NAME.started\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\n"


class System:
    """A machine with an empty package database and an empty repository. Its `sleep` returns immediately."""

    def __init__(self, machine: machines.Machine) -> None:
        self.run, self.root = machine.run, machine.root
        self.run("""
          for directory in /srv /etc/apt /etc/dpkg /var/{lib,cache}/apt /var/lib/dpkg; do mount -t tmpfs tmpfs $directory; done
          rm -f /usr/sbin/policy-rc.d
          mkdir /srv/repository /etc/apt/{apt.conf,preferences}.d /var/lib/dpkg/{info,updates}
          : >/var/lib/dpkg/status
          echo 'deb [trusted=yes] file:/srv/repository ./' >/etc/apt/sources.list""")
        self.write("srv/install-packages", SCRIPT.read_text())
        self.write("srv/install-toolchain", "#!/bin/sh\n")
        self.write("usr/local/bin/sleep", "#!/bin/sh\n")

    def write(self, path: str, text: str) -> None:
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text)
        (self.root / path).chmod(0o755 if text.startswith("#!") else 0o644)

    def offer(self, name: str, version: str = "1", files: dict[str, str] | None = None, **fields: str) -> None:
        fields |= {"Package": name, "Version": version, "Architecture": "all", "Maintainer": "Holdfast", "Description": "test"}
        control = "".join(f"{key}: {value}\n" for key, value in fields.items())
        for path, text in {"DEBIAN/control": control, **(files or {})}.items():
            self.write(f"srv/{name}/{path}", text.replace("NAME", name))
        self.run(f"cd /srv/repository; dpkg-deb -Znone -b ../{name} {name}.deb; dpkg-scanpackages . >Packages")

    def offer_service(self, name: str, version: str = "1") -> None:
        files = {"DEBIAN/postinst": POSTINST, f"etc/init.d/{name}": INIT_SCRIPT, f"usr/lib/systemd/system/{name}.service": UNIT}
        self.offer(name, version, files)

    def preinstall(self, name: str) -> None:
        self.run(f"dpkg -i /srv/repository/{name}.deb")

    def install(self, *requirements: str, flags: str = "", status: int = 0) -> str:
        self.write("srv/packages.txt", "\n".join(["[build]", *requirements, "[test]", "unwanted", ""]))
        output, _, code = self.run(f"/srv/install-packages {flags} build && echo exit 0 || echo exit $?").rpartition("exit ")
        assert int(code) == status, output
        return output

    def installed(self) -> list[str]:
        return re.findall(r"^ii +(\S+)", self.run("dpkg -l", check=False), re.M)

    def service(self, name: str) -> list[str]:
        """Returns the unit's state, whether it is enabled, and the link by which SysV init would start it, if there is one."""
        return self.run(f"systemctl show --value -p ActiveState -p UnitFileState {name}; find /etc/rc2.d -name 'S??{name}'").split()


@pytest.fixture(scope="module")
def machine() -> Iterator[machines.Machine]:
    if obstacle := machines.available():
        pytest.skip(obstacle)
    with contextlib.closing(machines.Machine()) as booted:
        booted.wait_up()
        yield booted


@pytest.fixture
def system(machine: machines.Machine) -> System:
    return System(machine)


def test_every_line_of_the_list_is_a_requirement_of_one_purpose() -> None:
    before, *sections = re.split(r"(?m)^\[\w+\]\n", re.sub(r"(?m)^(#.*)?\n", "", PACKAGES.read_text()))
    assert sections and not before
    name = r"[a-z]([\w.+-]|\{boost\})+"
    for lines in map(str.splitlines, sections):
        assert lines and len(lines) == len(set(lines))
        assert [line for line in lines if not re.fullmatch(rf"{name}( \| {name})*( >= [\d.]+)?", line)] == []


@pytest.mark.parametrize("arguments", [[], ["--list"], ["unknown"]])
def test_without_a_purpose_it_prints_its_usage(arguments: list[str]) -> None:
    done = subprocess.run([SCRIPT, *arguments], capture_output=True, text=True, check=False)
    assert done.returncode == 2 and "<purpose>" in done.stderr


def test_without_apt_it_prints_the_dependencies_and_the_build_commands(tmp_path) -> None:
    for program in ("bash", "awk", "cat", "dirname", "grep", "sed"):
        (tmp_path / program).symlink_to(shutil.which(program))
    done = subprocess.run([SCRIPT, "build"], env={"PATH": str(tmp_path)}, capture_output=True, text=True, check=False)
    assert done.returncode == 3 and done.stderr.startswith("This system does not have apt.") and "GCC 16, CMake 4.4" in done.stderr
    assert {"  libboost-dev >= 1.81", "  libfmt-dev", "  cmake --preset release"} <= set(done.stderr.splitlines())


@pytest.mark.parametrize("default, present, expected", [("1.74", "1.74", "1.81"), ("1.83", None, "1.83"), ("1.83", "1.88", "1.88")])
def test_it_prefers_the_installed_boost_and_then_the_default(system: System, default: str, present: str | None, expected: str) -> None:
    for version in (default, "1.81", "1.88"):
        system.offer(f"libboost{version}-dev", Provides="headers", Conflicts="headers")
    system.offer("libboost-dev", f"{default}.0.3")
    system.offer("tool")
    if present:
        system.preinstall(f"libboost{present}-dev")
    output = system.install(BOOST, "tool")
    assert system.installed() == [f"libboost{expected}-dev", "tool"]
    assert ("removing libboost" in output) == (present == "1.74")


def test_it_lists_the_alternatives_that_it_would_choose(system: System) -> None:
    for name in ("first", "present", "second"):
        system.offer(name)
    system.preinstall("present")
    assert system.install("first | present", "absent | second | first", flags="--list") == "present\nsecond\n"
    assert system.installed() == ["present"]
    assert system.install("first | present") == ""


def test_on_an_old_release_it_installs_nothing_and_says_what_is_needed(system: System) -> None:
    system.offer("g++", "4:11.2.0-1")
    system.offer("libboost1.74-dev")
    system.offer("tool")
    system.preinstall("g++")
    output = system.install("g++ >= 12", BOOST, "tool", status=3)
    assert "apt does not offer g++ >= 12, libboost1.81-dev." in output and "cmake --preset release" in output
    assert "trying again" not in output and system.installed() == ["g++"]


def test_a_broken_dependency_is_not_retried(system: System) -> None:
    system.offer("tool", Depends="absent")
    output = system.install("tool", status=1)
    assert "absent" in output and "trying again" not in output


def test_a_mirror_that_is_down_is_retried_and_not_taken_for_an_old_release(system: System) -> None:
    system.write("etc/apt/sources.list", "deb [trusted=yes] http://127.0.0.1:8000 ./\n")
    system.write("etc/apt/apt.conf.d/retries", 'Acquire::Retries "0";\n')
    output = system.install("tool", status=1)
    assert output.count("trying again") == 3 and "does not offer" not in output


def test_it_continues_when_a_mirror_has_finished_its_update(system: System) -> None:
    system.offer("tool")
    system.run("cp /srv/repository/tool.deb /srv; sed -i s/test/TEST/ /srv/repository/tool.deb")
    system.write("usr/local/bin/sleep", "#!/bin/sh\ncp /srv/tool.deb /srv/repository\n")
    assert system.install("tool").count("trying again") == 1
    assert system.installed() == ["tool"]


def test_new_services_stay_off_and_the_users_services_keep_running(system: System) -> None:
    system.offer_service("theirs")
    system.preinstall("theirs")
    process = system.run("systemctl show -p MainPID theirs")
    system.offer_service("theirs", "2")
    system.offer_service("indirect")
    timer = {"usr/lib/systemd/system/tool.timer": "[Timer]\nOnCalendar=weekly\n[Install]\nWantedBy=timers.target\n",
             "DEBIAN/postinst": "#!/bin/sh\ndeb-systemd-helper enable tool.timer\n"}
    system.offer("tool", files=timer, Depends="theirs (>= 2), indirect")
    assert re.findall(r"disabled (\S+),", system.install("tool")) == ["indirect.service"]
    assert "enabled" in system.service("tool.timer")
    assert system.service("indirect") == ["inactive", "disabled"] and not (system.root / "run/indirect.started").exists()
    assert system.service("theirs") == ["active", "enabled", "/etc/rc2.d/S01theirs"]
    assert system.run("systemctl show -p MainPID theirs") == process
    assert not (system.root / "usr/sbin/policy-rc.d").exists()


def test_a_service_is_also_turned_off_after_a_failure_and_under_the_users_own_policy(system: System) -> None:
    policy = "#!/bin/sh\nexit 0\n"
    system.write("usr/sbin/policy-rc.d", policy)
    system.offer_service("allowed")
    system.offer("tool", files={"DEBIAN/postinst": "#!/bin/sh\nexit 1\n"}, Depends="allowed")
    assert "trying again" not in system.install("tool", status=1)
    assert (system.root / "run/allowed.started").exists() and system.service("allowed") == ["inactive", "disabled"]
    assert (system.root / "usr/sbin/policy-rc.d").read_text() == policy
