"""Writes the result of a query to a file, and prints the CPU and wall seconds of that statement alone.

    ordinary_duckdb.py QUERY FILE
"""
import importlib
import sys
import time

duckdb = importlib.import_module("duckdb")


def main() -> None:
    query, path = sys.argv[1:]
    with duckdb.connect() as connection:
        connection.execute("SET TimeZone = 'UTC'; SET enable_progress_bar = false")
        cpu, wall = time.process_time(), time.monotonic()
        connection.execute(f"COPY ({query}) TO ? (FORMAT csv, DELIMITER '\t', HEADER false, "
                           "TIMESTAMPFORMAT '%Y-%m-%dT%H:%M:%SZ')", [path])
        print(time.process_time() - cpu, time.monotonic() - wall)


if __name__ == "__main__":
    main()
