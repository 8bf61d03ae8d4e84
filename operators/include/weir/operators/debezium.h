#pragma once

#include <weir/operators/internal/change_nodes.h>
#include <weir/operators/stream_builder.h>
#include <weir/state/json_serde.h>
#include <weir/state/schemas/connect_decoder.h>

#include <optional>
#include <string>
#include <string_view>
#include <utility>

/// @file
/// Reads the change events of Debezium as a table or a stream (`docs/reference/change_events.md`).
/// A program that uses it links `weir::schemas`.

namespace weir {

/// @cond INTERNAL
template <class T, internal::ConnectContent Content>
struct Serde<internal::ChangeField<T, Content>> {
  using Field = internal::ChangeField<T, Content>;
  static constexpr std::string_view kName = "debezium";

  template <class... Context>
  static Result<Field> read(ByteView bytes, Context&... context) {
    T value{};
    WEIR_TRY_ASSIGN(internal::ChangeNotes notes,
                    internal::read_change_field(bytes, address(context...), Content,
                                                internal::json_shape_of<T>(), &value));
    const bool has_value = !notes.is_deleted && notes.misfit.ok();
    return Field{has_value ? std::optional<T>(std::move(value)) : std::nullopt, std::move(notes)};
  }
  // The events are converted before any operator stores them.
  static void write(const Field& /*field*/, std::string& /*out*/) {
    internal::throw_serde_error("change events cannot be written");
  }
  static Status write(const Field& /*field*/, std::string& /*out*/, SerdeContext& /*context*/) {
    return Error(Errc::kUnsupported, "change events cannot be written");
  }

 private:
  static SerdeContext* address() { return nullptr; }
  static SerdeContext* address(SerdeContext& context) { return &context; }
};
/// @endcond

/// Reads the topic of one database table as a table that is materialized in `store`.
///
/// @code
/// struct Customer { std::string name; std::chrono::sys_days born; };
/// WEIR_JSON(Customer, name, born)
/// constexpr weir::KvStore<std::int64_t, Customer> kCustomers{"customers"};
///
/// auto customers = weir::debezium_table(builder, "shop.public.customers", kCustomers);
/// @endcode
///
/// The events can be JSON, with or without their schema, or Avro. `V` is a `WEIR_JSON` struct whose
/// members are named like the columns that it needs. `K` is the type of the primary key's only
/// column, or such a struct with all its columns. The rows are repartitioned by `K`, so the table
/// can be joined with any other data of that key. An update that changes no member is not forwarded.
///
/// A row that does not fit `K` or `V`, lacks a TOAST value, or has lost the column of a member is
/// *failed* until its next event. The table keeps its previous version, and the store
/// `<store>.failed-rows` has the cause.
///
/// Errors: A truncation is a deserialization error. So is a row that does not fit, in a test driver
/// or if the application sets that policy or a dead-letter topic. An event without a key is a
/// processing error. See ErrorPolicies.
template <class K, class V>
Table<K, std::optional<V>> debezium_table(StreamBuilder& builder, std::string_view topic,
                                          KvStore<K, V> store) {
  static_assert(internal::kRequireSerdes<K, V>);
  using Key = internal::ChangeKey<K>;
  using Event = internal::ChangeEvent<V>;
  using Reader = internal::ChangeReaderFactory<internal::RowReaderNode<K, V>, Key, Event>;
  const internal::Handle reader = internal::plan_change_reader(
      internal::Access::handle(builder.from(Topic<Key, Event>::named(topic))),
      internal::make_factory<Reader>(store.name.empty() ? internal::FailedRows::kRejected
                                                        : internal::FailedRows::kHeld));
  return Table<K, std::optional<V>>(
      internal::plan_change_table(reader, internal::TableStore<K, V>(store).declaration(),
                                  internal::make_factory<internal::ChangeTableFactory<K, V>>()));
}

/// Reads the inserted and copied rows of one database table, which needs no primary key.
///
/// @code
/// weir::debezium_stream<Visit>(builder, "shop.public.visits").group_by(&Visit::page).count("views");
/// @endcode
///
/// `V` is as for `debezium_table()`. Updates and deletions are ignored, with a warning.
///
/// Errors: A truncation, and a row that does not fit `V` or has lost the column of a member, are
/// deserialization errors. See ErrorPolicies.
template <class V>
Stream<NoKey, V> debezium_stream(StreamBuilder& builder, std::string_view topic) {
  using Key = std::optional<Bytes>;
  using Event = internal::ChangeEvent<V>;
  using Reader = internal::ChangeReaderFactory<internal::InsertReaderNode<V>, Key, Event>;
  return {internal::plan_change_reader(
              internal::Access::handle(builder.from(Topic<Key, Event>::named(topic))),
              internal::make_factory<Reader>(internal::FailedRows::kRejected)),
          true};
}

}  // namespace weir
