"""Takes a backup of a node, changes its data by mistake, and restores the backup."""

import shutil

from harness import poll

PLAIN = 'save ""\nrepl-diskless-sync-delay 0\nshutdown-timeout 0\n'
RDB, AOF = PLAIN + "save 3600 1\n", PLAIN + "appendonly yes\n"
BACKUP, MISTAKE = {"cart": "apples", "user": "ann"}, {"cart": "mistake", "later": "1"}


def data_of(node):
    with node.client() as client:
        return {key: client.get(key) for key in client.keys()}


def wait_data(nodes, data):
    for node in nodes:
        poll(lambda node=node: data_of(node) == data, 30, f"{node.name} has {data}")


def back_up_and_spoil(node, folder=None):
    """Leaves BACKUP in backup.rdb, and MISTAKE in the node."""
    folder = folder or node.folder
    with node.client() as client:
        client.mset(BACKUP)
        poll(client.save, 10, "no snapshot is running")
        shutil.copy(folder / "dump.rdb", folder / "backup.rdb")
        client.delete("user")
        client.mset(MISTAKE)


def restore(node, file="backup.rdb"):
    with node.client(60) as client:
        return client.execute_command("DATASET", "RESTORE", file)


def plant(node, backup):
    shutil.copy(backup, node.folder / "dump.rdb")
    shutil.rmtree(node.folder / "appendonlydir", ignore_errors=True)
