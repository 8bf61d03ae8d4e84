#pragma once

#include <weir/operators/internal/plan_builder.h>
#include <weir/operators/internal/store_operator.h>
#include <weir/operators/no_key.h>
#include <weir/state/json_serde.h>
#include <weir/state/schemas/connect_decoder.h>
#include <weir/state/schemas/key_shift_watch.h>

#include <optional>
#include <string>
#include <vector>

// The operators of debezium_table() and debezium_stream() (ADR 0067).

namespace weir::internal {

// The key of a change event, or its row. A deletion and a misfit have no value.
template <class T, ConnectContent Content>
struct ChangeField {
  std::optional<T> value;
  ChangeNotes notes = {};
};
template <class K>
using ChangeKey = std::optional<ChangeField<K, ConnectContent::kRow>>;
template <class V>
using ChangeEvent = std::optional<ChangeField<V, ConnectContent::kChangeEvent>>;

// A serialized row between the reader of the events and the table.
using RowBytes = std::optional<std::string>;

enum class FailedRows : std::uint8_t { kRejected, kHeld };

// The byte half of the operator that follows the source of the events.
class ChangeReader : public Node {
 protected:
  ChangeReader(const NodeSlot& slot, Wiring& wiring, const JsonShape& row, FailedRows failed);

  // Whether a stream forwards the event, which is null for a tombstone.
  bool accepts_insert(const ChangeNotes* event, const Flow& flow);
  // Sends key_ and row_ to the table, or why the row has failed.
  void send_row(const ChangeNotes* key, const ChangeNotes* event, Flow& flow);

  NodeSite site_;
  std::string key_;
  RowBytes row_;
  Emitter<std::string, RowBytes> rows_;

 private:
  bool has_lost_column(const ChangeNotes& event);
  bool holds_rows() const;
  bool holds_misfits() const;
  void send_misfit(const ChangeNotes& key, const ChangeNotes* event, Flow& flow);
  std::string row_name(const ChangeNotes& key) const;
  void reject(Error error, const char* part, const Flow& flow) const;
  void forward_row(ByteView note, const Flow& flow);

  std::string_view topic_;
  std::string_view source_name_;
  FailedRows failed_;
  std::int64_t optional_members_;
  // The most optional members that one event had columns for. It is committed with the offsets.
  std::int64_t& columns_max_;
  std::vector<std::string_view> reported_members_;
  KeyShiftWatch key_shifts_;
  bool has_reported_change_ = false;
};

template <class K, class V>
class RowReaderNode final : public ChangeReader, public Receiver<ChangeKey<K>, ChangeEvent<V>> {
 public:
  RowReaderNode(const NodeSlot& slot, Wiring& wiring, FailedRows failed)
      : ChangeReader(slot, wiring, json_shape_of<V>(), failed) {}

  EmitterBase& emitter() { return rows_; }

  void receive(const ChangeKey<K>* key, const ChangeEvent<V>& event, Flow& flow) override {
    const auto write = [&] {
      key_.clear();
      row_.reset();
      if (*key && append_bytes((*key)->value, key_) && event && event->value) {
        append_bytes(*event->value, row_.emplace());
      }
    };
    if (site_.guard(flow, write, ErrorStage::kProduction)) {
      send_row(*key ? &(*key)->notes : nullptr, event ? &event->notes : nullptr, flow);
    }
  }
};

template <class V>
class InsertReaderNode final : public ChangeReader,
                               public Receiver<std::optional<Bytes>, ChangeEvent<V>> {
 public:
  InsertReaderNode(const NodeSlot& slot, Wiring& wiring, FailedRows failed)
      : ChangeReader(slot, wiring, json_shape_of<V>(), failed) {}

  EmitterBase& emitter() { return emitter_; }

  void receive(const std::optional<Bytes>* /*key*/, const ChangeEvent<V>& event,
               Flow& flow) override {
    if (accepts_insert(event ? &event->notes : nullptr, flow) && event && event->value) {
      const NoKey none;
      const NewKeyScope scope(flow);
      emitter_.forward(&none, *event->value, flow);
    }
  }

 private:
  Emitter<NoKey, V> emitter_;
};

template <class Reader, class Key, class Event>
class ChangeReaderFactory final : public NodeFactory {
 public:
  explicit ChangeReaderFactory(FailedRows failed) : failed_(failed) {}
  std::unique_ptr<Node> make(const NodeSlot& slot, Wiring& wiring) const override {
    return wire<Key, Event>(slot, wiring, make_node<Reader>(slot, wiring, failed_));
  }

 private:
  FailedRows failed_;
};

// The optional members of `row` that have a value, sorted by name.
std::vector<std::string_view> filled_members(const JsonShape& shape, void* row);

// Stores the rows that have changed, and a message for each key whose latest event has failed.
class ChangeTableCore : public StoreOperator, public Receiver<std::string, RowBytes> {
 public:
  void receive_run(std::span<const RecordView> records, Flow& flow, std::size_t& progress) override;
  void receive(const std::string* key, const RowBytes& row, Flow& flow) override;

 protected:
  ChangeTableCore(const NodeSite& site, StoreCache& cache, const RawChecks& checks,
                  const NodeSlot& slot, Wiring& wiring);

  // Call it once the stores are restored.
  void find_failed_rows();
  virtual std::vector<std::string_view> filled_members_of(ByteView row) const = 0;

 private:
  Applied apply(Entry* entry, NullableBytes stored, const Input& input, const Flow& flow) override;
  void take(ByteView key, NullableBytes row, Flow& flow);
  Status take_noted(ByteView key, NullableBytes row, ByteView encoded_note, Flow& flow);
  Status hold(ByteView key, ByteView message, const Flow& flow);
  Status release(ByteView key, const Flow& flow);
  void report_failure(ByteView message);
  void fail_unless(Status status);

  ProcessorHost& host_;
  state::KeyValueStore* failed_;  // null if the table's store has no name
  bool expires_rows_;
  std::optional<Timestamp> warned_at_;  // while there is none, no row has failed
};

template <class K, class V>
class ChangeTableNode final : public TableNode<K, V, ChangeTableCore> {
 public:
  ChangeTableNode(const NodeSlot& slot, Wiring& wiring)
      : TableNode<K, V, ChangeTableCore>(
            true, slot.sends_old_values, {wiring.task(), slot.name},
            wiring.store(slot.stores.front()),
            StoreOperator::RawChecks{check_bytes_of<K>(), check_bytes_of<V>(), true}, slot,
            wiring) {}

  bool init() override {
    this->find_failed_rows();
    return false;
  }

 private:
  std::vector<std::string_view> filled_members_of(ByteView row) const override {
    Result<V> value = Serde<V>::read(row);
    return value.ok() ? filled_members(json_shape_of<V>(), &*value)
                      : std::vector<std::string_view>();
  }
};

// A table whose store has no name, and that nobody looks into.
template <class K, class V>
class ChangePassNode final : public EmittingNode<K, Change<V>>,
                             public Receiver<std::string, RowBytes> {
 public:
  explicit ChangePassNode(TaskContext& task) : task_(task) {}

  void receive(const std::string* key, const RowBytes& row, Flow& flow) override {
    std::optional<K> typed;
    Change<V> change;
    if (key != nullptr && decode_own<K>(ByteView(*key), typed, task_, "key") &&
        (!row || decode_own<V>(ByteView(*row), change.new_value, task_, "value"))) {
      this->emitter_.forward(&*typed, change, flow);
    }
  }

 private:
  TaskContext& task_;
};

template <class K, class V>
class ChangeTableFactory final : public NodeFactory {
 public:
  std::unique_ptr<Node> make(const NodeSlot& slot, Wiring& wiring) const override {
    if (slot.stores.empty()) {
      return wire<std::string, RowBytes>(slot, wiring,
                                         make_node<ChangePassNode<K, V>>(wiring.task()));
    }
    auto node = make_node<ChangeTableNode<K, V>>(slot, wiring);
    RawReceiver* const raw = node.get();
    return wire<std::string, RowBytes>(slot, wiring, std::move(node), raw);
  }
};

Handle plan_change_reader(const Handle& source, FactoryPtr reader);
Handle plan_change_table(const Handle& reader, const StoreDeclaration& store, FactoryPtr table);

}  // namespace weir::internal
