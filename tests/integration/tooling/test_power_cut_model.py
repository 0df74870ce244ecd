"""The model of a power cut keeps what has been synced."""

import pathlib

from faulty_disk import power_cut


def test_a_directory_with_the_inode_of_a_deleted_file_can_be_synced(tmp_path: pathlib.Path) -> None:
    calls = [(power_cut.CREATE, b"probe", 7), (power_cut.UNLINK, b"probe", 7), (power_cut.MAKE_FOLDER, b"aof", 7),
             (power_cut.CREATE, b"aof/manifest", 8), (power_cut.SYNC_BEGIN, b"aof", 7), (power_cut.SYNC_END, b"aof", 7)]
    magic, header = int.from_bytes(power_cut.MAGIC, "little"), power_cut.HEADER
    journal = tmp_path / "journal"
    journal.write_bytes(b"".join(header.pack(magic, header.size + len(path), kind, len(path), inode, 0, 0) + path
                                 for kind, path, inode in calls))
    assert "aof/manifest" in power_cut.Disk.read(journal).durable
