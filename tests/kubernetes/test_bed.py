"""The bed cannot affect the machine that it runs on."""

import os
import pathlib
import subprocess

from isolation import POD_NETWORK, SERVICE_NETWORK


def test_routes_lead_only_to_pods_and_services():
    routes = subprocess.check_output(["ip", "route"], text=True).splitlines()
    assert {route.split()[0] for route in routes} == {POD_NETWORK, SERVICE_NETWORK}
    assert subprocess.check_output(["ip", "-6", "route", "show", "default"]) == b""


def test_the_machines_files_and_kernel_settings_are_read_only():
    for path in ("/", "/etc", "/sys", "/proc/sys/vm", "/proc/sys/kernel"):
        assert os.statvfs(path).f_flag & os.ST_RDONLY, path


def test_no_other_process_is_visible():
    assert b"--inside" in pathlib.Path("/proc/1/cmdline").read_bytes()
