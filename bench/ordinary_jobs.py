"""The programs of `scripts/bench ordinary`, and the SQL that gives their results."""
from typing import Literal, NamedTuple


class Program(NamedTuple):
    command: str  # the name of the executable, and its first arguments
    files: tuple[str, ...]  # several are named like their topics
    query: str  # it takes the paths of the files
    share: float = 1.0  # of --records
    budget_mib: int | None = None
    keys: tuple[str, ...] = ()  # the member of each file that is its key, if the program needs one
    result: Literal["stream", "table", "windows"] = "stream"
    is_ordered: bool = True  # whether the query orders its rows as Weir does


def plain(job: str, query: str, files: tuple[str, ...] = ("orders.jsonl",)) -> Program:
    return Program(f"weir_ordinary {job}", files, query, is_ordered=False)


WINDOW = """SELECT room, date_trunc('hour', "at") AS hour, max(celsius) FROM '{}' GROUP BY ALL ORDER BY room, hour"""
RISES = """SELECT room, count(*)
           FROM (SELECT room, celsius > lag(celsius) OVER (PARTITION BY room ORDER BY "at") AS rose FROM '{}')
           WHERE rose GROUP BY room ORDER BY room"""
EACH_WORD = "SELECT unnest(string_split(line, ' ')) AS word FROM read_csv('{}', header = false, names = ['line'])"
WORDS = f"SELECT word, count(*) FROM ({EACH_WORD}) GROUP BY word"
RANKED_WORDS = f"SELECT count(*) AS n, word FROM ({EACH_WORD}) GROUP BY word ORDER BY n DESC, word"
BARS = """SELECT symbol, epoch_ms("at" // 60000 * 60000) AS minute, arg_max(price, "at"), max(price), min(price),
                 arg_min(price, "at"), sum(price * size) / sum(size)
          FROM '{}' GROUP BY ALL ORDER BY symbol, minute"""
HOPPING = """SELECT symbol, epoch_ms(("at" // 60000 - range) * 60000) AS start, sum(size)
             FROM '{}', range(60) GROUP BY ALL ORDER BY symbol, start"""
# A window ends at each record, and another starts right after it.
SLIDING = """SELECT symbol, regexp_replace(strftime(epoch_ms(start), '%Y-%m-%dT%H:%M:%S.%g'), '[.]?0*$', 'Z'), total
             FROM (SELECT symbol, unnest(["at" - 600000, "at" + 1]) AS start,
                          unnest([sum(size) OVER (own RANGE 600000 PRECEDING),
                                  sum(size) OVER (own RANGE BETWEEN 1 FOLLOWING AND 600001 FOLLOWING)]) AS total
                   FROM '{}' WINDOW own AS (PARTITION BY symbol ORDER BY "at"))
             WHERE total IS NOT NULL ORDER BY symbol, start"""
VECTOR = """SELECT symbol, list(size ORDER BY "at") FROM '{}' GROUP BY symbol ORDER BY symbol"""
COUNT = "SELECT id, count(*) FROM '{}' GROUP BY id ORDER BY id"

SHOP_WINDOW = """shop, epoch_ms("at" // 600000 * 600000)"""
TOTALS = f"""SELECT {SHOP_WINDOW}, round(sum(price) * 100)::BIGINT + sum(len(tags)) FROM '{{}}' WHERE cents >= 5000
             GROUP BY ALL"""
KEYED = """SELECT "user", earlier
           FROM (SELECT "user", cents, lag(cents) OVER own AS last, row_number() OVER own - 1 AS earlier
                 FROM '{}' WINDOW own AS (PARTITION BY "user" ORDER BY "at"))
           WHERE cents > 2 * last"""
NET = """cents - discount FROM '{}' JOIN '{}' USING ("user")"""
STREAM_JOIN = """SELECT id, payments."at" - orders."at" AS delay
                 FROM '{}' AS orders JOIN '{}' AS payments ON id = "order" WHERE delay BETWEEN 0 AND 600000"""
RUNNING_SUMS = """SELECT shop, sum(cents) OVER (PARTITION BY shop ORDER BY "at") FROM '{}'"""
WITH_CUSTOMERS = ("orders.jsonl", "customers.jsonl")

# These run on files and as services. Their results have the member n, except those of words.
PLAIN = {
    "words": plain("words", WORDS, ("words.txt",))._replace(result="table"),
    "map": plain("map", "SELECT id, cents FROM '{}'")._replace(keys=("id",)),
    "window": plain("window", TOTALS)._replace(result="windows"),
    "protobuf": plain("protobuf", TOTALS)._replace(result="windows"),
    "keyed": plain("keyed", KEYED),
    "table-join": plain("table-join", f'SELECT "user", {NET}', WITH_CUSTOMERS)._replace(keys=("", "user")),
    "stream-join": plain("stream-join", STREAM_JOIN, ("orders.jsonl", "payments.jsonl"))._replace(
        share=0.3, keys=("id", "order")),
    "foreign-key": plain("foreign-key", f"SELECT id, {NET}", WITH_CUSTOMERS)._replace(
        share=0.3, keys=("id", "user"), result="table"),
    "lanes": plain("lanes", RUNNING_SUMS)._replace(share=0.3, keys=("shop",)),
    "tuned": plain("tuned", f"SELECT {SHOP_WINDOW}, sum(cents) FROM '{{}}' GROUP BY ALL")._replace(result="windows")}
PLAIN_READS = {name: program for name, program in PLAIN.items() if name != "protobuf"}  # files hold no Protobuf

EXAMPLES = {"window-json": Program("temperatures", ("rows.jsonl",), WINDOW),
            "window-csv": Program("temperatures", ("rows.csv",), WINDOW),
            "rises": Program("rises", ("rows.jsonl",), RISES)}
SPECIAL_READS = EXAMPLES | {
    "bars": Program("price_bars", ("trades.jsonl",), BARS),
    "hopping": Program("weir_ordinary hopping", ("trades.jsonl",), HOPPING, 0.3),
    "sliding": Program("weir_ordinary sliding", ("trades.jsonl",), SLIDING, 0.03),
    "vector": Program("weir_ordinary vector", ("trades.jsonl",), VECTOR, 0.06),
    "large-count": Program("weir_ordinary large-count", ("visits.jsonl",), COUNT, 0.6, budget_mib=32)}


def of_last_trades(job: str, column: str, trades: int) -> Program:
    return plain(job, f"""SELECT symbol, {column} OVER (PARTITION BY symbol ORDER BY "at" ROWS {trades - 1} PRECEDING)
                          FROM (SELECT *, (row_number() OVER (PARTITION BY symbol ORDER BY "at") - 1) * 7919 % 1009
                                AS level FROM '{{}}')""", ("trades.jsonl",))


STATE_READS = {"rolling-10": of_last_trades("rolling-10", "sum(size)", 10),
               "rolling-1000": of_last_trades("rolling-1000", "sum(size)", 1000),
               "book-0": of_last_trades("book-0", "max(0)", 1),
               "book-650": of_last_trades("book-650", "max(level)", 650)}
PARQUET_BARS = Program("price_bars", ("trades.parquet",),
                       BARS.replace("'{}'", """(SELECT * REPLACE (epoch_ms("at") AS "at") FROM '{}')"""))
DURABLE_WORDS = Program("word_count", ("words.txt",), RANKED_WORDS)
