#include "tests/event_time/graphs/program_builder.h"

#include <type_traits>

namespace weir::test::graphs {
namespace {

constexpr Top kBestTwo = Top::highest(2);

Text group_of(const Text& key) {
  return key;
}
Text group_of(NoKey /*key*/) {
  return "all";
}

}  // namespace

TimeWindows ProgramBuilder::time_windows() const {
  switch (node().window) {
    case Window::kHopping:
      return TimeWindows::hopping(size(), std::chrono::milliseconds(node().advance), grace());
    case Window::kCalendar:
      return TimeWindows::calendar(CalendarUnit::kDay, "UTC", grace());
    case Window::kUnlimited:
      return TimeWindows::unlimited(0);
    case Window::kSliding:
      return TimeWindows::sliding(size(), grace());
    default:
      return TimeWindows::tumbling(size(), grace());
  }
}

template <class Windows>
Windows ProgramBuilder::emitting(const Windows& windows) const {
  if constexpr (requires { windows.emit(Emit::kOnClose, ResultTime::kWindowEnd); }) {
    if (node().emission == Emission::kAtWindowEnd) {
      return windows.emit(Emit::kOnClose, ResultTime::kWindowEnd);
    }
  }
  return node().emission == Emission::kOnClose ? windows.emit(Emit::kOnClose) : windows;
}

template <class Windows>
ProgramBuilder::WindowedRows ProgramBuilder::fold_windows(const Windows& windows) {
  constexpr bool kIsPlain = std::is_same_v<Windows, WindowedStream<Text, Row, TimeWindows>>;
  const auto note = [this](const char* function, const auto& table) {
    operators_.insert((kIsPlain ? "WindowedStream::" : "PreAggregatedWindows::") + Text(function));
    return table;
  };
  if (node().emission <= Emission::kAtWindowEnd) {
    note("emit", windows);
  }
  const Adder adder{node().order};
  switch (node().fold) {
    case Fold::kCount:
      return with_tombstones(note("count", windows.count(name())).map_values(CountAsRow()));
    case Fold::kCountDistinct:
      return with_tombstones(note("count_distinct", windows.count_distinct(name(), &Row::user))
                                 .map_values(CountAsRow()));
    case Fold::kReduce:
      return with_tombstones(note("reduce", windows.reduce(name(), Reducer{node().order})));
    default:
      if constexpr (kIsPlain) {
        if (node().order == Order::kMatters || node().salt % 2 == 0) {
          return with_tombstones(note("aggregate", windows.aggregate(name(), EmptyRow(), adder)));
        }
      }
      return with_tombstones(
          note("aggregate", windows.aggregate(name(), EmptyRow(), adder, Combiner())));
  }
}

template <class Key>
void ProgramBuilder::keep_windows(Table<Key, MaybeRow> table) {
  if (node().emission == Emission::kCached) {
    table.to(output());
    return;
  }
  if (node().emission == Emission::kSuppressed) {
    table = table.suppress(Suppressed::until_window_closes().named(name("-final")));
  } else if (node().emission == Emission::kEveryUpdate) {
    table = table.every_update();
  }
  keep(table.to_stream(kUpdatesAsEvents).map([](const Key& window, const MaybeRow& row) {
    return std::pair(group_of(window.key), tagged(row.value_or(deleted_row()), window.start));
  }));
}

ProgramBuilder::WindowedRows ProgramBuilder::cogroup_windows() {
  const auto first = grouped().cogroup(Adder{node().order});
  auto windows =
      use("CogroupedStream::windowed_by",
          first.cogroup(grouped(1), Adder{node().order, node().salt}).windowed_by(time_windows()));
  if (node().is_variant) {
    windows = use("WindowedCogroupedStream::with_shared_time", windows.with_shared_time());
    windows = use("WindowedCogroupedStream::late_to", windows.late_to(RowTopic{kLateTopic}));
  }
  if (node().emission == Emission::kOnClose) {
    windows = use("WindowedCogroupedStream::emit", emitting(windows));
  }
  return use("WindowedCogroupedStream::aggregate", windows.aggregate(name(), EmptyRow()));
}

ProgramBuilder::SessionRows ProgramBuilder::sessions() {
  const SessionWindows gaps = SessionWindows::with_gap(size(), grace());
  const Adder adder{node().order};
  if (node().op == Op::kWindowCogroup) {
    const auto first = grouped().cogroup(adder);
    return emitting(first.cogroup(grouped(1), Adder{node().order, node().salt}).windowed_by(gaps))
        .aggregate(name(), EmptyRow(), Combiner());
  }
  const auto windows = emitting(grouped().windowed_by(gaps));
  switch (node().fold) {
    case Fold::kCount:
      return windows.count(name()).map_values(CountAsRow());
    case Fold::kReduce:
      return windows.reduce(name(), Reducer{node().order});
    default:
      return windows.aggregate(name(), EmptyRow(), adder, Combiner());
  }
}

Rows ProgramBuilder::ranked_windows() {
  if (node().op == Op::kTopPerWindow) {
    const auto counts = emitting(grouped().windowed_by(time_windows())).count(name());
    const auto score = [](Number count) { return count; };
    return use("Table::top_per_window", counts.top_per_window(name("-top"), kBestTwo, score))
        .map([](const Windowed<Text>& window, const Ranked<Number>& ranked) {
          return std::pair(Text("all"), tagged(row_of(ranked.value), window.start + ranked.rank));
        });
  }
  const auto ranks =
      node().pre_aggregates
          ? use("PreAggregatedWindows::top", grouped()
                                                 .pre_aggregate()
                                                 .windowed_by(time_windows())
                                                 .top(name(), kBestTwo, &Row::n))
          : use("WindowedStream::top",
                grouped().windowed_by(time_windows()).top(name(), kBestTwo, &Row::n));
  return ranks.map([](const Windowed<Text>& window, const Ranked<Row>& ranked) {
    return std::pair(window.key, tagged(row_of(ranked.value.n), window.start + ranked.rank));
  });
}

void ProgramBuilder::add_windows() {
  const Op op = node().op;
  if (node().window == Window::kSession) {
    keep_windows(sessions());
  } else if (op == Op::kWindowTop || op == Op::kTopPerWindow) {
    keep(ranked_windows());
  } else if (op == Op::kWindowCogroup) {
    keep_windows(cogroup_windows());
  } else if (op == Op::kWindowOfAll) {
    const auto windows = use("Stream::windowed_by", stream().windowed_by(time_windows()));
    keep_windows(with_tombstones(emitting(windows).count(name()).map_values(CountAsRow())));
  } else if (pre_aggregates()) {
    keep_windows(
        fold_windows(emitting(use("PreAggregatedStream::windowed_by",
                                  grouped().pre_aggregate().windowed_by(time_windows())))));
  } else {
    auto windows = use("GroupedStream::windowed_by", grouped().windowed_by(time_windows()));
    if (node().is_variant) {
      windows = use("WindowedStream::late_to", windows.late_to(RowTopic{kLateTopic}));
    }
    keep_windows(fold_windows(emitting(windows)));
  }
}

}  // namespace weir::test::graphs
