#!/usr/bin/env python3
"""Writes docs/reference/metrics.md from the metric names and help texts in the C++ sources.

    generate_metrics.py [--check]

A metric is a string literal `weir_...` or `kafka_...`. Its help is the next literal of the same statement that ends
with a period. A name that ends in `_total` is a counter, and one that ends in `_{}` a histogram. A second name before
the help is an earlier name of the first. Labels are listed below; tests/apps/metrics_test.py compares all of this with
what running programs export.
"""

import re
import sys
from collections.abc import Iterator
from typing import NamedTuple

from generated_page import ROOT, argument_parser, write_or_check

PAGE = ROOT / "docs/reference/metrics.md"

# Title, introduction, and a pattern for the start of the names. The first match wins.
SECTIONS = (
    ("Findings", "The console exports its [findings](findings.md) at `/api/v1/metrics`.", "weir_finding"),
    ("Topics and partitions", "Every node reports all topics, and the replicas that it hosts. Use `max` over the nodes "
     "for topics and offsets,\nand `sum` for traffic and size.", "weir_(topic|partition)_"),
    ("Groups", "The coordinator of a group reports it. [Monitoring](monitoring.md#lag) defines the lag.",
     "weir_group_"),
    ("Requests and connections", "A series with an `api` label appears with the first request of that API.",
     "weir_(broker|server)_"),
    ("Storage", "", "weir_(log|wal|cleaner|scrub)_"),
    ("Tiered storage", "These exist if a bucket is configured. The leader of a partition reports it.", "weir_tiered_"),
    ("Replication", "Only the nodes of a cluster report these, and only the active controller has `weir_controller_` "
     "gauges other than zero.\nA follower counts as in sync only if it has also fetched within "
     "`broker.session.timeout.ms`.", "weir_(replica|controller)_"),
    ("Memory", "Every `/metrics` page reports the [budget](memory.md) of its process.", "weir_memory_"),
    ("Imports", "`weir import --http` and the [jobs](import.md#jobs-of-a-program) of a program have these.",
     "weir_import_"),
    ("Pipelines", "`App::metrics()` has these.", "weir_(app|task|operator|store|lanes_dropped)_"),
    ("Sessions", "A `SessionProcessor` has these, and so has an application with `in_lanes`.\nThe `kafka_` names are "
     "those of kafka_exporter.", ""),
)

# A pattern for the whole name, and its labels. The first match wins.
LABELS = (
    ("weir_finding", "kind object severity"),
    ("weir_findings", "severity"),
    ("weir_topic_.*", "topic"),
    ("weir_partition_.*", "topic partition"),
    ("weir_group_(expired_offsets_total|coordinator_up)", ""),
    ("weir_group_(committed_offset|lag_records|lag_seconds|deleted_unread_records)", "group topic partition"),
    ("weir_group_info", "group type state"),
    ("weir_group_.*", "group"),
    ("weir_broker_errors_total", "api code"),
    ("weir_broker_produce_errors_total", "error"),
    ("weir_broker_produce_requests_total", "acks"),
    ("weir_broker_low_acks_requests_total", "client_id topic acks"),
    ("weir_broker_(request|response).*", "api"),
    ("weir_tiered_(segments|bytes|upload_lag_.*)", "topic partition"),
    ("weir_replica_(leader_bytes_in_total|fetcher_lag|fetcher_bytes_in_total)", "topic partition"),
    ("weir_(broker|server|log|wal|cleaner|scrub|tiered|replica|controller)_.*", ""),
    ("weir_memory_max_bytes", ""),
    ("weir_memory_used_bytes", "use"),
    ("weir_import_.*", "import"),
    ("weir_app_state", "application state"),
    ("weir_app_(rebalances|producer_errors)_total", ""),
    ("weir_app_.*", "thread"),
    ("weir_task_dropped_records_by_reason_total", "task reason"),
    ("weir_task_(waiting_seconds|input_lag_.*)", "task topic partition"),
    ("weir_task_.*", "task"),
    ("weir_operator_dropped_records_total", "operator sub_topology reason"),
    ("weir_operator_records_.*", "operator sub_topology"),
    ("weir_operator_.*", "operator task"),
    ("weir_store_restore_remaining_offsets", "store partition role"),
    ("weir_store_.*", "task store"),
    ("weir_lanes_dropped_records_total", "lanes"),
    ("kafka_consumergroup_lag_sum", "consumergroup topic"),
    ("kafka_consumergroup_.*", "consumergroup topic partition"),
    ("kafka_topic_.*", "topic partition"),
    ("weir_lag_records", "group topic"),
    ("weir_attempt_failures_total", "group error"),
    ("weir_(retries|dlq)_total", "group reason"),
    ("weir_lanes", "group state"),
    ("weir_lanes_by_depth", "group depth_max"),
    ("weir_oldest_age_seconds", "group topic partition state"),
    ("weir_(lag_seconds|commit_watermark|completed_above_watermark|unfinished_records|window_fill_ratio|stash_records|"
     "intake_paused.*|gap_age_seconds)", "group topic partition"),
    (".*", "group"),
)

TOKEN = re.compile(r"""//.*|'(?:[^'\\\n]|\\.)'|R"\(.*?\)"|(?P<text>(?:"(?:[^"\\\n]|\\.)*"\s*)+)|(?P<end>;)""")


class Metric(NamedTuple):
    name: str
    kind: str
    labels: tuple[str, ...]
    help: str
    successor: str  # empty unless this is an earlier name


def metrics_in(source: str) -> Iterator[Metric]:
    names: list[str] = []
    for token in TOKEN.finditer(source):
        text = "".join(re.findall(r'"((?:[^"\\]|\\.)*)"', token["text"] or ""))
        if re.fullmatch(r"(weir|kafka)_[a-z0-9_]+(\{\})?", text):
            names.append(text)
        elif text.endswith("."):
            for index, written in enumerate(names):
                name = written.removesuffix("_{}")
                kind = "histogram" if name != written else "counter" if name.endswith("_total") else "gauge"
                labels = next(labels for pattern, labels in LABELS if re.fullmatch(pattern, name))
                yield Metric(name, kind, tuple(labels.split()), text, names[0] if index > 0 else "")
            names = []
        elif token["end"]:
            names = []


def all_metrics() -> dict[str, Metric]:
    paths = sorted(path for folder in ("runtime", "log", "state", "operators", "apps")
                   for path in (ROOT / folder).rglob("*.cc"))
    sources = (path.read_text(encoding="utf-8") for path in paths)
    return {metric.name: metric for source in sources if '"weir_' in source for metric in metrics_in(source)}


def page() -> str:
    left = all_metrics()
    text = ("# Metrics\n\n<!-- Generated by scripts/generate_metrics.py. Do not edit. -->\n\n"
            "[Monitoring](monitoring.md) says where these are served, and which deserve an alert. A name in "
            "parentheses is that of\nKafka's metric.\n")
    for title, introduction, pattern in SECTIONS:
        text += f"\n## {title}\n\n" + (introduction + "\n\n" if introduction else "")
        text += "| Metric | Type | Labels | Meaning |\n| --- | --- | --- | --- |\n"
        for name in sorted(name for name in left if re.match(pattern, name)):
            metric = left.pop(name)
            labels = ", ".join(f"`{label}`" for label in metric.labels)
            meaning = f"An earlier name of `{metric.successor}`." if metric.successor else metric.help
            text += f"| `{name}` | {metric.kind} | {labels} | {meaning} |\n"
    return text


def main() -> int:
    arguments = argument_parser(__doc__).parse_args()
    return write_or_check(PAGE, page(), check=arguments.check)


if __name__ == "__main__":
    sys.exit(main())
