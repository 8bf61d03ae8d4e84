"""A program with more store partitions than it may open files."""
import collections
import json
import os
import pathlib

from support import BIN, FULL, Case

# The short run has the same proportions. Each store partition costs several syncs.
PARTITIONS, FILES_MAX = (100, 1024) if FULL else (16, 160)
SHOPS = 10 * PARTITIONS  # so that every partition of every store has rows


class ManyStores(Case):
    def command(self, program, *arguments):
        """Both the soft and the hard limit are lowered."""
        return ["prlimit", f"--nofile={FILES_MAX}", os.path.join(BIN, program), *arguments, "--data", self.data]

    def test_ten_stores_on_many_partitions_stay_within_the_limit(self):
        shops = [f"shop{number % SHOPS}" for number in range(SHOPS * 3 // 2)]
        sales = pathlib.Path(self.folder, "sales.jsonl")
        sales.write_text("".join(json.dumps({"shop": shop, "cents": 1, "at": "2026-01-01T00:00:00Z"}) + "\n"
                                 for shop in shops))
        for _ in range(2):  # the second run reads the checkpoints
            self.run_program("results_program", "ten-stores", "--load", sales, "--key", "shop", "--until-end",
                             "--partitions", str(PARTITIONS))
            self.assertNotIn("open files", self.stderr)
        self.assertGreater(len(list(pathlib.Path(self.data).glob("state/**/*.sst"))), 9 * PARTITIONS)
        rows = map(json.loads, self.weir("-o", "json", "state", "scan", "job", "counts9").splitlines())
        self.assertEqual({row["key"]: row["value"] for row in rows}, collections.Counter(shops * 2))
