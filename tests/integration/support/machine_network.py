"""Debian machines on one Ethernet, which know each other by name."""

import contextlib
import subprocess

from harness import BIN, ROOT
from hosts import new_switch
from machines import Machine


def install_build(machine):
    """What the package brings, without the time that it takes to make one."""
    subprocess.run(["cmake", "--install", BIN.parent, "--prefix", "/usr", "--strip"], check=True, stdout=subprocess.DEVNULL,
                   env={"DESTDIR": str(machine.root), "PATH": "/usr/local/bin:/usr/bin:/bin"})
    (machine.root / "run/postinst").write_bytes((ROOT / "deploy/package/holdfast/postinst").read_bytes())
    machine.run("sh /run/postinst configure")


class Machines:
    """`with Machines("db1", "db2") as machines`. Holdfast is installed on each."""

    def __init__(self, *names, install=install_build):
        self.names = names
        self.install = install

    def __enter__(self):
        with contextlib.ExitStack() as ends:
            switch = new_switch(ends)
            machines = []
            for name in self.names:  # they boot at the same time
                machines.append(Machine(name))
                ends.callback(machines[-1].close)
            for number, machine in enumerate(machines, 1):
                machine.wait_up()
                machine.address = f"10.78.0.{number}"
                switch.ip(f"link add port{number} type veth peer name eth0 netns {machine.pid}")
                switch.ip(f"link set port{number} master switch up")
            names = "".join(f"{m.address} {m.name}\\n" for m in machines)
            for machine in machines:
                self.install(machine)
                machine.run(f"""
                  ip addr add {machine.address}/24 dev eth0
                  ip link set eth0 up
                  hostname {machine.name}
                  printf '{names}' >>/etc/hosts""")
            self._ends = ends.pop_all()
        return machines

    def __exit__(self, *error):
        self._ends.close()


def start_holdfast(machines, *lines, password=""):
    """A node and a sentinel at the usual ports of each, under their units. The first has the primary."""
    first = machines[0].address
    for machine in machines:
        conf = ["bind 0.0.0.0", "protected-mode no", "repl-diskless-sync-delay 0", *lines]
        conf += [f'requirepass "{password}"', f'masterauth "{password}"']
        conf += [] if machine is machines[0] else [f"replicaof {first} 6379"]
        (machine.root / "etc/holdfast/6379.conf").write_text("\n".join(conf) + "\n")
        (machine.root / "etc/holdfast/26379.conf").write_text(
            f'sentinel monitor mymaster {first} 6379 {len(machines) // 2 + 1}\nsentinel auth-pass mymaster "{password}"\n'
        )
        machine.run("""
          chown holdfast: /etc/holdfast/*.conf
          systemctl enable --now holdfast-node@6379 holdfast-sentinel@26379 2>&1""")
