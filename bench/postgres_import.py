"""Compares `weir import` with PostgreSQL's own clients on the load of tests/data/debezium/load.sql.

A round makes 200,000 changes in 20,000 transactions. pg_recvlogical and the import then each read them from a slot of
their own, into a file and a data directory. The copy reads the table as it is after the last round, or after the large
transaction, against psql's \\copy into a file. All figures include the start of the process. The latency is the time
from a commit to its row in the table of the example `revenue`. Its throughput is measured on a backlog of inserts.
"""
import argparse
import importlib
import json
import os
import random
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any, NamedTuple

ROOT = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "tests" / "export"))
postgres_server = importlib.import_module("postgres_server")
CHANGES = 200_000
BACKLOG = 400_000


class Cost(NamedTuple):
    seconds: float
    cpu: float
    megabytes: float


def measure(server: Any, *command: str) -> Cost:
    start = time.perf_counter()
    process = subprocess.Popen(command, env=server.environment, stdout=subprocess.DEVNULL)
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode:
        sys.exit(f"import: {command[0]} has failed")
    return Cost(time.perf_counter() - start, usage.ru_utime + usage.ru_stime, usage.ru_maxrss * 1024 / 1e6)


class Bench:
    def __init__(self, server: Any, folder: str, options: argparse.Namespace) -> None:
        self.server, self.folder, self.options = server, folder, options

    def report(self, metric: str, value: float, unit: str, baseline: float | None = None, against: str = "") -> None:
        row = {"job": "import", "metric": metric, "value": round(value, 2), "unit": unit,
               "ratio": round(value / baseline, 3) if baseline else None, "against": against}
        text = "\t".join("" if field is None else str(field) for field in row.values())
        print(json.dumps(row) if self.options.output == "json" else text, flush=True)

    def run_import(self, name: str, *options: str) -> Cost:
        return measure(self.server, f"{self.options.programs}/weir", "--data", f"{self.folder}/{name}", "--quiet",
                       "import", name, "--from-postgres", "postgres", *options)

    def stream(self) -> None:
        self.server.sql((ROOT / "tests/data/debezium/load.sql").read_text())
        self.server.sql("ALTER TABLE orders REPLICA IDENTITY FULL; CREATE PUBLICATION weir FOR TABLE orders")
        self.server.sql("SELECT pg_create_logical_replication_slot('peer', 'pgoutput')")
        self.run_import("stream")
        rounds = []
        for number in range(self.options.rounds):
            measure(self.server, f"{self.server.programs}/psql", "-Xq", "-c", "SET synchronous_commit = off", "-c",
                    f"CALL load({number})", "-c", "CHECKPOINT")
            end = self.server.sql("SELECT pg_current_wal_lsn()")
            peer = measure(self.server, f"{self.server.programs}/pg_recvlogical", "-d", "postgres", "--slot=peer",
                           "--start", f"--endpos={end}", "-o", "proto_version=1", "-o", "publication_names=weir",
                           "-f", f"{self.folder}/peer.out")
            rounds.append((peer, self.run_import("stream")))
        self.server.sql("SELECT pg_drop_replication_slot('peer')")
        floor, own = (statistics.median(cost.cpu / CHANGES * 1e6 for cost in costs)
                      for costs in zip(*rounds, strict=True))
        self.report("stream.peer", floor, "us")
        self.report("stream", own, "us", floor, "pg_recvlogical")
        self.report("stream.memory", max(cost.megabytes for _, cost in rounds), "MB")

    def copy(self, metric: str) -> None:
        self.server.sql("VACUUM orders")
        rounds = []
        for number in range(self.options.rounds):
            peer = measure(self.server, f"{self.server.programs}/psql", "-Xqc",
                           f"\\copy orders TO '{self.folder}/rows'")
            rounds.append((peer, self.run_import(f"{metric}{number}")))
            self.run_import(f"{metric}{number}", "--drop")
        floor, own = (statistics.median(cost.seconds for cost in costs) for costs in zip(*rounds, strict=True))
        self.report(f"{metric}.peer", floor, "s")
        self.report(metric, own, "s", floor, "psql \\copy")
        self.report(f"{metric}.memory", max(cost.megabytes for _, cost in rounds), "MB")

    def large_transaction(self) -> None:
        self.server.sql(f"INSERT INTO orders SELECT -n, customer, amount, status, at, uid, doc FROM generate_series(1, "
                        f"{10 * CHANGES}) n, (SELECT * FROM orders LIMIT 1) sample")
        self.report("transaction.memory", self.run_import("stream").megabytes, "MB")
        self.run_import("stream", "--drop")

    def latency(self) -> None:
        for database in ("shop", "reports"):
            self.server.sql(f"CREATE DATABASE {database}")
        psql = [f"{self.server.programs}/psql", "-XqAt"]
        preparation = (ROOT / "docs/guide/postgres.md").read_text().split("```sql")[1].split("```")[0]
        measure(self.server, *psql, "shop", "-c", preparation)
        command = [f"{self.options.programs}/revenue", "--data", f"{self.folder}/revenue", "--quiet"]
        measure(self.server, *command, "--until-end")
        with subprocess.Popen(command, env=self.server.environment) as program:
            waits = []
            for cents in range(1000, 1021):
                time.sleep(0.5 + random.Random(cents).random())
                measure(self.server, *psql, "shop", "-c", f"UPDATE orders SET cents = {cents} WHERE id = 3")
                waits.append(self.await_value(psql, cents))
            program.terminate()
        self.report("latency", statistics.median(waits) * 1000, "ms")
        self.throughput(psql, command)

    def throughput(self, psql: list[str], command: list[str]) -> None:
        rates = []
        for number in range(1, self.options.rounds + 1):
            measure(self.server, *psql, "shop", "-c", "SET synchronous_commit = off", "-c", (
                f"DO $$ BEGIN FOR i IN 1..{BACKLOG // 10} LOOP INSERT INTO orders SELECT {number * BACKLOG} + 10 * i "
                "+ n, 1, 1 FROM generate_series(1, 10) n; COMMIT; END LOOP; END $$"), "-c", "CHECKPOINT")
            with subprocess.Popen(command, env=self.server.environment) as program:
                rates.append(BACKLOG / self.await_value(psql, 450 + number * BACKLOG))
                program.terminate()
        self.report("throughput", statistics.median(rates), "changes/s")

    def await_value(self, psql: list[str], cents: int) -> float:
        return measure(self.server, *psql, "reports", "-c", "SET statement_timeout = '5min'", "-c", (
            f"DO $$ BEGIN LOOP EXIT WHEN EXISTS (SELECT FROM revenue WHERE value = {cents}); "
            "PERFORM pg_sleep(0.001); END LOOP; END $$")).seconds


def main() -> None:
    parser = argparse.ArgumentParser(prog="scripts/bench import", description=__doc__)
    parser.add_argument("--rounds", type=int, default=3, help="alternating runs, of which the median is reported")
    parser.add_argument("--small", action="store_true", help="omit the tenfold sizes")
    parser.add_argument("--revenue", action="store_true", help="measure the guide's program instead")
    parser.add_argument("--programs", default=str(ROOT / "build/bin"), help="the folder of weir and revenue")
    parser.add_argument("-o", "--output", choices=("text", "json"), default="text")
    options = parser.parse_args()
    if not postgres_server.find_programs():
        sys.exit(f"import: {postgres_server.MISSING}")
    server = postgres_server.Server("wal_level=logical", "max_slot_wal_keep_size=10GB", "autovacuum=off")
    try:
        with tempfile.TemporaryDirectory(prefix="weir-bench-") as folder:
            bench = Bench(server, folder, options)
            if options.revenue:
                bench.latency()
                return
            bench.stream()
            bench.copy("copy")
            if not options.small:
                bench.large_transaction()
                bench.copy("large_copy")
    finally:
        server.close()


if __name__ == "__main__":
    main()
