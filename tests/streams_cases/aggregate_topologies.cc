#include "tests/streams_cases/family.h"
#include "tests/streams_cases/functions.h"
#include "tests/streams_cases/window_params.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <functional>

// agg, cogroup, words

namespace weir::streams_cases::aggregate_topologies {
namespace {

template <class A>
using Merge = std::function<A(const A&, const A&)>;

// chainFilter, suppress and the sink.
template <class K, class V>
void write_table(Table<K, std::optional<V>> table, const Params& params) {
  if (params.flag("chainFilter")) {
    table = table.filter([]([[maybe_unused]] const V& value) {
      if constexpr (std::is_same_v<V, Long>) {
        return value % 2 == 0;
      } else {
        return true;
      }
    });
  }
  const auto results = suppressed(table, params).to_stream();
  if constexpr (std::is_same_v<K, Windowed<Text>>) {
    if (params.object("window")->text("kind") == "unlimited") {
      results
          .map([](const K& key, const std::optional<V>& value) {
            return std::pair(fmt::format("{}@{}", key.key, key.start), value);
          })
          .to(Topic<Text, V>{"out"});
      return;
    }
  }
  results.to(Topic<K, V>{"out"});
}
// Counts share the code of the other tables.
template <class K>
void write_table(const Table<K, Long>& table, const Params& params) {
  write_table(Table<K, MaybeLong>(internal::Access::handle(table)), params);
}

// Calls `aggregate(input, store)`, for sessions with `merge` as a third argument, on the windows
// and the store that the parameters describe.
template <class A, class Grouped, class Aggregate>
Status add_table(const Grouped& input, const Params& params, Aggregate aggregate,
                 const Merge<A>& merge = {}) {
  const Text store = params.text("store", "rocksdb");
  if (const std::optional<Params> window = params.object("window")) {
    const std::string_view name = store == "memory" ? "" : "agg-store";
    const std::optional<std::chrono::milliseconds> retention(params.number("retention"));
    const Emit emit = params.text("emit") == "close" ? Emit::kOnClose : Emit::kOnUpdate;
    if (window->text("kind") == "session") {
      write_table(aggregate(input.windowed_by(session_windows(*window)).emit(emit),
                            SessionStore<Text, A>{name, retention}, merge),
                  params);
    } else {
      WEIR_TRY_ASSIGN(const TimeWindows windows, time_windows(*window));
      write_table(
          aggregate(input.windowed_by(windows).emit(emit), WindowStore<Text, A>{name, retention}),
          params);
    }
  } else if (const MaybeLong history = number_after("versioned:", store)) {
    write_table(
        aggregate(input, VersionedStore<Text, A>{"agg-store", std::chrono::milliseconds(*history)}),
        params);
  } else if (store == "none" || store == "rocksdb" || store == "memory" ||
             store.starts_with("lru:")) {
    write_table(aggregate(input, KvStore<Text, A>{store == "none" ? "" : "agg-store"}), params);
  } else {
    return unknown(fmt::format("store '{}'", store));
  }
  return {};
}

template <class V>
Result<GroupedStream<MaybeText, V>> grouped(StreamBuilder& builder, const Params& params) {
  const Stream<MaybeText, V> in = builder.from(Topic<MaybeText, V>{"in"});
  const std::string group = params.text("group", "key");
  if (group == "key") {
    return in.group_by_key();
  }
  if (group != "first") {
    return unknown(fmt::format("group '{}'", group));
  }
  if constexpr (std::is_same_v<V, MaybeText>) {
    return in.group_by(first_character).named("g");
  } else {
    return in.group_by(first_digit).named("g");
  }
}

template <class V, class A, class Aggregate>
Result<Topology> aggregation(const Description& description, const Aggregate& aggregate,
                             const Merge<A>& merge = {}) {
  StreamBuilder builder(description.builder);
  WEIR_TRY_ASSIGN(auto input, grouped<std::optional<V>>(builder, description.params));
  if (const MaybeLong keys = number_after("lru:", description.params.text("store", ""))) {
    input = input.max_keys(static_cast<std::size_t>(*keys));
  }
  WEIR_TRY(add_table<A>(input, description.params, aggregate, merge));
  return std::move(builder).build();
}

template <class V>
using Combine = std::function<std::optional<V>(const V& aggregate, const std::optional<V>& value)>;

template <class V>
Result<Topology> build_reduce(const Description& description, const Combine<V>& combine) {
  return aggregation<V, V>(description,
                           [&](const auto& input, auto store, const auto&... /*merge*/) {
                             return input.reduce(store, combine);
                           });
}

template <class V>
Result<Topology> build_aggregate(const Description& description, const V& initial,
                                 const Combine<V>& combine, const Merge<V>& merge) {
  const auto init = [initial] { return initial; };
  const auto add = [combine](const std::optional<V>& value, const V& aggregate) {
    return combine(aggregate, value);
  };
  return aggregation<V, V>(
      description,
      [&](const auto& input, auto store, const auto&... merger) {
        return input.aggregate(store, init, add, merger...);
      },
      merge);
}

Result<Topology> build_agg(const Description& description) {
  const std::string f = description.params.text("f", "");
  const auto append = [delete_on = description.params.text("deleteOn")](const Text& aggregate,
                                                                        const MaybeText& value) {
    return value.has_value() && value == delete_on ? MaybeText() : concat(aggregate, value);
  };
  if (f == "count") {
    return aggregation<Text, Long>(
        description,
        [](const auto& input, auto store, const auto&... /*merge*/) { return input.count(store); });
  }
  if (f == "reduce-concat") {
    return build_reduce<Text>(description, append);
  }
  if (f == "reduce-poly") {
    return build_reduce<Long>(description, poly);
  }
  if (f == "reduce-max") {
    return build_reduce<Long>(
        description, [](Long max, MaybeLong value) { return std::max(max, value.value()); });
  }
  if (f == "concat") {
    return build_aggregate<Text>(description, "0", append, merge_texts);
  }
  if (f == "poly") {
    return build_aggregate<Long>(description, 1, poly, merge_polys);
  }
  if (f == "sum") {
    return build_aggregate<Long>(
        description, 0, [](Long sum, MaybeLong value) { return sum + value.value_or(0); },
        std::plus<>());
  }
  return unknown(fmt::format("f '{}'", f));
}

Result<Topology> build_cogroup(const Description& description) {
  StreamBuilder builder(description.builder);
  const auto input = [&](const char* topic) {
    return builder.from(Topic<MaybeText, MaybeText>{topic}).group_by_key();
  };
  const auto append = [](const char* topic) {
    return [topic](const MaybeText& value, const Text& aggregate) {
      return value == "X" ? MaybeText() : fmt::format("{}+{}:{}", aggregate, topic, printed(value));
    };
  };
  const auto init = [] { return Text("0"); };
  const auto aggregate = [&](const auto& streams, auto store, const auto&... merge) {
    return streams.aggregate(store, init, merge...);
  };
  const auto one = input("a").cogroup(append("a"));
  if (description.params.number("inputs") == 1) {
    WEIR_TRY(add_table<Text>(one, description.params, aggregate, merge_texts));
    return std::move(builder).build();
  }
  const auto two = one.cogroup(input("b"), append("b"));
  if (description.params.number("inputs") == 3) {
    WEIR_TRY(add_table<Text>(two.cogroup(input("c"), append("c")), description.params, aggregate,
                             merge_texts));
  } else {
    WEIR_TRY(add_table<Text>(two, description.params, aggregate, merge_texts));
  }
  return std::move(builder).build();
}

Result<Topology> build_words(const Description& description) {
  StreamBuilder builder(description.builder);
  const auto words = builder.from(Topic<Text, Text>{"lines"})
                         .flat_map_values(java_words)
                         .group_by([](const Text& word) { return word; });
  if (const std::optional<Params> window = description.params.object("window")) {
    WEIR_TRY_ASSIGN(const TimeWindows windows, time_windows(*window));
    words.windowed_by(windows)
        .count(WindowStore<Text, Long>{"counts-store"})
        .to_stream()
        .to(Topic<Windowed<Text>, Long>{"word-counts"});
  } else {
    words.count(KvStore<Text, Long>{"counts-store"})
        .to_stream()
        .to(Topic<Text, Long>{"word-counts"});
  }
  return std::move(builder).build();
}

constexpr std::array kOps{
    OpBuilder{"agg", build_agg},
    OpBuilder{"cogroup", build_cogroup},
    OpBuilder{"words", build_words},
};
const bool kRegistered = register_family({.ops = kOps});

}  // namespace
}  // namespace weir::streams_cases::aggregate_topologies
