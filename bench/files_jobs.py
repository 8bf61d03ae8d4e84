"""The programs that `scripts/bench files` runs with --read, and the SQL that gives their results."""
from typing import NamedTuple


class Read(NamedTuple):
    program: str  # with its first arguments
    files: tuple[str, ...]  # several are named like their topics
    query: str  # it takes the paths of the files
    share: float = 1.0  # of --records; the jobs that 0.5 runs slowly have less input
    budget_mib: int | None = None


WINDOW = """SELECT room, date_trunc('hour', "at") AS hour, max(celsius) FROM '{}' GROUP BY ALL ORDER BY room, hour"""
RISES = """SELECT room, count(*)
           FROM (SELECT room, celsius > lag(celsius) OVER (PARTITION BY room ORDER BY "at") AS rose FROM '{}')
           WHERE rose GROUP BY room ORDER BY room"""
EACH_WORD = "SELECT unnest(string_split(line, ' ')) AS word FROM read_csv('{}', header = false, names = ['line'])"
WORDS = f"SELECT word, count(*) FROM ({EACH_WORD}) GROUP BY word ORDER BY word"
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
STREAM_JOIN = """SELECT id, size - amount FROM '{}' AS trades JOIN '{}' AS fills USING (id)
                 WHERE abs(trades."at" - fills."at") <= 60000 ORDER BY fills."at\""""
FOREIGN_KEY_JOIN = """SELECT trades.id, size - amount FROM '{}' AS trades JOIN '{}' AS limits ON symbol = limits.id
                      ORDER BY trades.id"""

EXAMPLES = {"window-json": Read("temperatures", ("rows.jsonl",), WINDOW),
            "window-csv": Read("temperatures", ("rows.csv",), WINDOW),
            "rises": Read("rises", ("rows.jsonl",), RISES),
            "words": Read("count_words", ("words.txt",), WORDS)}
READS = EXAMPLES | {
    "bars": Read("price_bars", ("trades.jsonl",), BARS),
    "hopping": Read("weir_ordinary hopping", ("trades.jsonl",), HOPPING, 0.15),
    "sliding": Read("weir_ordinary sliding", ("trades.jsonl",), SLIDING, 0.015),
    "vector": Read("weir_ordinary vector", ("trades.jsonl",), VECTOR, 0.03),
    "large-count": Read("weir_ordinary large-count", ("visits.jsonl",), COUNT, 0.3, budget_mib=32),
    "stream-join": Read("weir_ordinary stream-join", ("trades.jsonl", "fills.jsonl"), STREAM_JOIN, 0.15),
    "foreign-key-join": Read("weir_ordinary foreign-key-join", ("trades.jsonl", "limits.jsonl"), FOREIGN_KEY_JOIN, 0.15)}
