"""A data directory of which only state/ is left."""
import shutil
from pathlib import Path

from support import Case, expected_table, table


class RemovedLog(Case):
    def setUp(self):
        super().setUp()
        self.word_count("-", stdin=b"old words\n")
        for folder in ("log", "wal"):
            shutil.rmtree(Path(self.data, folder))

    def test_a_writer_starts_with_an_empty_log_and_the_state_is_kept(self):
        self.weir("topic", "create", "t")
        self.assertIn("log/ was removed", self.stderr)
        counts = table(self.word_count("-", stdin=b"new words\n"))
        self.assertEqual(counts, expected_table(b"old words new words"))

    def test_an_empty_mount_point_is_refused_with_the_remedy(self):
        Path(self.data, "log").mkdir()
        self.assert_fails(2, "mount its disk, or remove the empty folder", arguments=("topic", "create", "t"))
