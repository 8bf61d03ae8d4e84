#pragma once

#include <weir/operators/internal/parsed_source.h>
#include <weir/operators/internal/plan_builder.h>
#include <weir/operators/internal/timed_source.h>
#include <weir/operators/internal/usage.h>
#include <weir/operators/pre_aggregated_stream.h>
#include <weir/operators/stream.h>
#include <weir/operators/table.h>
#include <weir/operators/topic.h>
#include <weir/operators/topology.h>

#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

/// @file
/// The entry point of the stream DSL.

namespace weir {

/// The type of kLoadFirst.
struct LoadFirst {};
/// Marks an input as reference data, whose stored records are processed before all others.
inline constexpr LoadFirst kLoadFirst;

/// Defines a pipeline and builds its Topology.
///
/// @code
/// weir::StreamBuilder b;
/// b.from(kLines)
///     .flat_map_values(weir::unicode_words)
///     .group_by([](const std::string& word) { return word; })
///     .count("counts")
///     .to("word-counts");
/// weir::Topology topology = std::move(b).build();
/// @endcode
///
/// Streams and tables are cheap handles to nodes of the builder's topology. See Stream for the
/// signatures of functions, and `docs/reference/operators.md` for the rules on nulls, timestamps,
/// names and repartitioning.
///
/// Errors: An invalid topology is reported by `Topology::status()` and `App::start()`.
///
/// Threading: Use a builder and its handles on one thread.
class StreamBuilder {
  template <class V>
  using Nullable = std::optional<internal::PlainOf<V>>;
  template <class K, class V>
  using StoreOf = internal::TableStore<internal::PlainOf<K>, internal::PlainOf<V>>;

 public:
  /// The options of a builder.
  struct Options {
    /// Whether it is an error if a store or internal topic has a generated name. Such a name
    /// changes when an operator is inserted upstream, which loses the state.
    bool require_names = true;
  };

  ///@{
  /// Creates a builder with an empty topology.
  StreamBuilder() : StreamBuilder(Options{}) {}
  explicit StreamBuilder(const Options& options)
      : plan_(std::make_shared<internal::PlanBuilder>(options.require_names)) {}
  ///@}

  /// Reads a topic as a stream.
  template <class K, class V>
  Stream<K, V> from(Topic<K, V> topic) {
    return from({topic});
  }
  /// Reads several topics as one stream.
  template <class K, class V>
  Stream<K, V> from(std::initializer_list<Topic<K, V>> topics) {
    return add_stream(topics, internal::make_factory<internal::SourceFactory<K, V>>(),
                      internal::SourceProbe<K, V>());
  }
  /// Reads reference data as a stream, for `connect()`, `cogroup()`, `merge()` or a join with
  /// `kJoinForever`. Its stored records are processed before any other input, also after a
  /// repartition, and later ones when they arrive. They all have the timestamp 0.
  template <class K, class V>
  Stream<K, V> from(Topic<K, V> topic, LoadFirst /*tag*/) {
    Stream<K, V> stream = from(topic, [](const V& /*value*/) { return Timestamp{0}; });
    plan_->load_stream_first(internal::Access::handle(stream).node);
    return stream;
  }
  ///@{
  /// Reads one or more topics with timestamps from the payload. `time_of` returns each record's
  /// event time, in milliseconds since 1970, as a `std::chrono::sys_time` or as a
  /// `google::protobuf::Timestamp`. Such a field that is not set, or zero, is an invalid timestamp.
  template <class K, class V, internal::TimeFunction<K, V> F>
  Stream<K, V> from(Topic<K, V> topic, F time_of) {
    return from({topic}, std::move(time_of));
  }
  template <class K, class V, internal::TimeFunction<K, V> F>
  Stream<K, V> from(std::initializer_list<Topic<K, V>> topics, F time_of) {
    return add_stream(topics,
                      internal::make_factory<internal::TimedSourceFactory<K, V, F>>(time_of),
                      internal::SourceProbe<K, V, F>(time_of));
  }
  ///@}
  /// Reads lines of text as a stream of parsed values, such as the entries of a log file.
  ///
  /// `parse` takes a `std::string_view` and returns a `std::optional<V>` or a `Result<V>`, which
  /// must not refer to the line. `time_of` takes that value and returns its event time. If `parse`
  /// returns no value or throws, the line follows the policy for deserialization errors
  /// (`docs/reference/files.md`).
  template <class K, internal::LineParser Parse, class F, class V = internal::ParsedLine<Parse>>
    requires internal::TimeFunction<F, K, V> && internal::TakesValue<F, K, V>
  Stream<K, V> from(Topic<K, std::string> topic, Parse parse, F time_of) {
    const auto source = std::make_shared<internal::ParsedSourceFactory<K, Parse, F>>(
        std::move(parse), std::move(time_of));
    const Stream<K, std::string> lines = add_stream({topic}, source, source->probe());
    return {internal::Access::handle(lines), internal::kHasContextSerde<K>};
  }

  /// Reads a topic as a table that is materialized in `store`.
  ///
  /// Each record replaces its key's value, and a null value deletes the key. Records apply in
  /// offset order, regardless of their timestamps. Records with a null key are dropped and counted.
  template <class K, class V>
  auto table_from(Topic<K, V> topic, KvStore<internal::PlainOf<K>, internal::PlainOf<V>> store) {
    return add_table(topic, store,
                     internal::make_factory<internal::SourceFactory<K, Nullable<V>>>(),
                     internal::SourceProbe<K, V>());
  }
  /// Reads a topic as a table in a VersionedStore. The record with the highest timestamp is the
  /// current value, and a stream is joined with the value as of each record's timestamp.
  template <class K, class V, internal::VersionedStoreOf<K, V> Store>
  auto table_from(Topic<K, V> topic, Store store) {
    return add_table(topic, store,
                     internal::make_factory<internal::SourceFactory<K, Nullable<V>>>(),
                     internal::SourceProbe<K, V>());
  }
  /// Reads reference data: a task applies the table's stored records before any other input,
  /// whatever their timestamps, and they do not advance event time. A replay therefore joins with
  /// the latest rows. An existing application can add or remove `kLoadFirst`.
  ///
  /// Errors: The topology is invalid if the topic is read twice.
  template <class K, class V>
  auto table_from(Topic<K, V> topic, KvStore<internal::PlainOf<K>, internal::PlainOf<V>> store,
                  LoadFirst /*tag*/) {
    auto table = table_from(topic, store);
    plan_->load_first(internal::Access::handle(table).node);
    return table;
  }
  /// Does the same as the functions above with a KvStore of this name.
  template <class K, class V, internal::PlainName Name, std::same_as<LoadFirst>... Tag>
  auto table_from(Topic<K, V> topic, const Name& store, Tag... tag) {
    return table_from(topic, KvStore<internal::PlainOf<K>, internal::PlainOf<V>>::named(store),
                      tag...);
  }
  /// Reads a topic as a table in either kind of store, with event times as in `from()`.
  template <class K, class V, internal::TimeFunction<K, V> F>
  auto table_from(Topic<K, V> topic, const StoreOf<K, V>& store, F time_of) {
    using Factory = internal::TimedSourceFactory<K, V, F, Nullable<V>>;
    return add_table(topic, store, internal::make_factory<Factory>(time_of),
                     internal::SourceProbe<K, V, F>(time_of));
  }
  /// Reads a topic as a table that is materialized only if a downstream operator needs old values.
  /// The store then has a generated name; see `Options::require_names`.
  template <class K, class V>
  auto table_from(Topic<K, V> topic) {
    return table_from(topic, KvStore<internal::PlainOf<K>, internal::PlainOf<V>>{});
  }

  /// Reads a topic as a table that every instance holds in full. The store has no changelog, and
  /// needs a name only for queries and processors.
  template <class K, class V>
  auto global_table_from(Topic<K, V> topic,
                         KvStore<internal::PlainOf<K>, internal::PlainOf<V>> store = {}) {
    using Key = internal::PlainOf<K>;
    using Value = internal::PlainOf<V>;
    return GlobalTable<Key, Value>(internal::add_global_table(
        plan_, topic.name, internal::declare_store<K, V>(store.name),
        {internal::serde_factory<Key>(), internal::serde_factory<Value>()}));
  }

  /// Converts a store that an earlier version of the program filled with values of type `Old`.
  ///
  /// `function` takes an `Old` and returns a `V` or a `Result<V>`. It may be called more than once
  /// for a value. `App::start()` converts the store if its recorded type is `Old`, and changes
  /// nothing if any value fails. Declare one upgrade for each earlier type
  /// (`docs/tasks/change.md`).
  template <class Old, class K, class V, std::invocable<const Old&> F>
  void upgrade(KvStore<K, V> store, F function) {
    plan_->add_upgrade(internal::declare_upgrade<Old, V>(store.name, std::move(function)));
  }
  /// Converts a window, session or versioned store in the same way.
  template <class Old, class Store, std::invocable<const Old&> F>
    requires requires(Store store) { store.schema(); }
  void upgrade(Store store, F function) {
    plan_->add_upgrade(
        internal::declare_upgrade<Old, typename Store::Value>(store.name, std::move(function)));
  }
  /// Converts the state of a keyed function in the same way.
  template <class Old, class KOut, class VOut, class State, std::invocable<const Old&> F>
  void upgrade(Keyed<KOut, VOut, State> keyed, F function) {
    plan_->add_upgrade(internal::declare_upgrade<Old, State>(keyed.name, std::move(function)));
  }
  ///@{
  /// Converts the elements of a keyed function's list, or the values of its map, in the same way.
  template <class Old, class V, std::invocable<const Old&> F>
  void upgrade(ListState<V> list, F function) {
    plan_->add_upgrade(internal::declare_upgrade<Old, V>(list.name, std::move(function)));
  }
  template <class Old, class Field, class V, std::invocable<const Old&> F>
  void upgrade(MapState<Field, V> map, F function) {
    using Entry = std::pair<Field, V>;
    plan_->add_upgrade(internal::declare_upgrade<std::pair<Field, Old>, Entry>(
        map.name, [function = std::move(function)](const auto& old) -> Result<Entry> {
          WEIR_TRY_ASSIGN(V value, Result<V>(function(old.second)));
          return Entry(old.first, std::move(value));
        }));
  }
  ///@}
  /// Converts the session state of lanes in the same way.
  template <class Old, class KOut, class VOut, class State, std::invocable<const Old&> F>
  void upgrade(Lanes<KOut, VOut, State> lanes, F function) {
    internal::StateUpgrade declared =
        internal::declare_upgrade<Old, State>(lanes.name, std::move(function));
    declared.is_lanes = true;
    plan_->add_upgrade(std::move(declared));
  }

  /// Returns the topology. The builder's streams and tables must not be used afterwards.
  Topology build() && { return Topology(plan_->build()); }

  /// @cond INTERNAL
  WEIR_USAGE(from,
             "from(Topic<K, V>[, f]): f returns milliseconds since 1970 or a sys_time and "
             "takes " WEIR_RECORD_FUNCTION
             ". from(Topic<K, std::string>, parse, f): parse takes a std::string_view and returns "
             "a std::optional<V> or a Result<V>, and f takes (const V&)");
  /// @endcond

 private:
  template <class K, class V>
  Stream<K, V> add_stream(std::initializer_list<Topic<K, V>> topics, internal::FactoryPtr source,
                          internal::RecordProbe probe) {
    std::vector<std::string> names;
    for (const Topic<K, V>& topic : topics) {
      names.emplace_back(topic.name);
    }
    return {{plan_, plan_->add_source(
                        {std::move(names), internal::type_info<K>(), internal::type_info<V>(),
                         std::move(source), internal::kHasContextSerde<K>,
                         internal::topic_types<K, V>().layout, std::move(probe),
                         internal::row_type<V>(), internal::topic_types<K, V>().context_serdes})},
            internal::kHasContextSerde<K>};
  }
  template <class K, class V>
  auto add_table(Topic<K, V> topic, const StoreOf<K, V>& store, internal::FactoryPtr source,
                 internal::RecordProbe probe) {
    internal::RepartitionFactories repartition;
    if constexpr (internal::kHasContextSerde<K>) {
      repartition = internal::repartition_factories<K, Nullable<V>>();
    }
    return Table<internal::PlainOf<K>, Nullable<V>>(
        {plan_,
         plan_->add_table_source(
             {{std::string(topic.name)},
              internal::type_info<K>(),
              internal::type_info<Nullable<V>>(),
              std::move(source),
              internal::kHasContextSerde<K>,
              internal::topic_types<K, V>().layout,
              std::move(probe),
              internal::row_type<Nullable<V>>(),
              internal::topic_types<K, V>().context_serdes},
             store.declaration(),
             internal::make_factory<internal::TableInputFactory<K, Nullable<V>>>(), repartition)});
  }

  std::shared_ptr<internal::PlanBuilder> plan_;
};

}  // namespace weir
