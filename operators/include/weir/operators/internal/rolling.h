#pragma once

#include <weir/operators/columns.h>
#include <weir/operators/internal/keyed_node.h>
#include <weir/operators/last.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

// GroupedStream::rolling() is a keyed function that keeps its frame as two stacks. New records are
// pushed onto the back, whose aggregate is in the key's state. Each row of the front has the
// aggregate of its record and the later ones there, so the oldest leaves without a subtraction. The
// stacks are stored, so a restart does not change how deviations are rounded
// (docs/internals/formats/top.md).

namespace weir::internal {

// The stacks of the current key. Errors fail the task. Threading: confined to the task.
class RollingStacks {
 public:
  RollingStacks(ProcessorCore& core, std::string_view name, TypeInfo rows);

  // Starts the current record. Returns false if that must not be added. Borrows `key` and `head`,
  // which is empty for a new key. The head ends with `running_bytes` for the caller.
  bool begin(ByteView key, std::string& head, std::size_t running_bytes);
  // Removes the records that are not in the frame of the current one. If the back becomes the front,
  // `merge_with_later` gets its rows, the newest first, and returns their new bytes.
  void expire(const Last& frame, const std::function<ByteView(ByteView)>& merge_with_later);
  // Adds the current record. Returns whether it is the only one of the back.
  bool push(ByteView row);
  // The aggregate of the front; null if that is empty.
  NullableBytes front();
  char* running() { return head_->data() + kHeadBytes; }

 private:
  enum class Side : std::uint8_t { kBack, kFront };
  static constexpr std::size_t kHeadBytes = 28;

  bool is_expired(const Last& frame);
  void flip(const std::function<ByteView(ByteView)>& merge_with_later);
  ByteView slot(Side side, std::uint32_t index);
  // These throw if the stores are damaged.
  ByteView block_at(Side side, std::uint32_t index);
  ByteView last_entry(ByteView block);
  // The top block of the front, without the entries that have left.
  ByteView front_block();

  ProcessorCore& core_;
  MapRows rows_;
  ByteView key_;
  std::string* head_ = nullptr;
  ExactTime time_;
  std::uint32_t size_ = 0;
  std::uint32_t back_blocks_ = 0;
  std::uint32_t front_blocks_ = 0;
  std::uint32_t popped_bytes_ = 0;
  std::string slot_;
  std::string block_;
};

// The head of RollingStacks, the aggregate of the back with its states, and the values of previous().
template <class Row>
using RollingState = std::tuple<Bytes, Row, Bytes, std::optional<Row>>;

template <class Key, class V, class Row>
class RollingFunction {
 public:
  RollingFunction(ColumnList<PlainOf<V>, Row> columns, Last frame)
      : columns_(std::move(columns)), frame_(frame) {}

  void operator()(const Record<Key, V>& record, KeyedContext<Key, Row, RollingState<Row>>& key) {
    KeyedCore& core = key.core();
    if (is_null_key(&record.value)) {
      core.processor().site().drop(DropReason::kNullValue, *core.processor().flow());
      return;
    }
    if (stacks_ == nullptr) {
      stacks_ = &core.part<RollingStacks>(columns_.summary.store, type_info<PartialRow<Row>>());
    }
    RollingState<Row>& state = key.state_or_default();
    if (!stacks_->begin(core.key(), std::get<0>(state).data, columns_.running_bytes)) {
      return;
    }
    try {
      Row row = add(plain_of(record.value), record.exact.at(record.timestamp), state, core.task());
      key.forward({record.key, std::move(row), record.timestamp, record.headers, record.exact});
    } catch (...) {
      columns_.summary.rethrow_for(core.key());
    }
  }

 private:
  Row add(const PlainOf<V>& value, ExactTime time, RollingState<Row>& state, TaskContext& task) {
    auto& [head, back, back_states, carried] = state;
    const PartialRow<Row>& single = columns_.evaluate(value, {time});
    std::optional<PartialRow<Row>> later;
    stacks_->expire(frame_, [this, &later, &task](ByteView bytes) {
      PartialRow<Row> own = decode(bytes, task);
      if (later.has_value()) {
        merge(own.row, own.states, later->row, later->states);
      }
      return encode(later.emplace(std::move(own)));
    });
    if (stacks_->push(encode(single))) {
      back = single.row;
      back_states.data = columns_.first_states(back, single);
    } else {
      merge(back, back_states.data, single.row, single.states);
    }
    const NullableBytes front = stacks_->front();
    PartialRow<Row> all = front.is_null() ? PartialRow<Row>{back} : decode(front.view(), task);
    if (!front.is_null()) {
      merge(all.row, all.states, back, back_states.data);
    }
    for (const auto& running : columns_.running) {
      running(value, {time, stacks_->running(), carried, all.row});
    }
    return std::move(all.row);
  }
  void merge(Row& row, std::string& states, const Row& later, ByteView later_states) {
    columns_.merge(row, later);
    states = columns_.merge_states(row, states, later, later_states);
  }
  ByteView encode(const PartialRow<Row>& partial) {
    bytes_.clear();
    Serde<PartialRow<Row>>::write(partial, bytes_);
    return bytes_;
  }
  static PartialRow<Row> decode(ByteView bytes, TaskContext& task) {
    std::optional<PartialRow<Row>> partial;
    if (!decode_own<PartialRow<Row>>(bytes, partial, task, "row of a frame") || !partial) {
      throw_returned(task.status().error());
    }
    return *std::move(partial);
  }

  ColumnList<PlainOf<V>, Row> columns_;
  Last frame_;
  RollingStacks* stacks_ = nullptr;  // the node's
  std::string bytes_;
};

// Turns the declaration of a keyed function into that of rolling(). `rows` has the types of its frame.
void declare_rolling(KeyedDeclaration& keyed, StoreDeclaration rows, const ColumnSummary& columns,
                     const Last& frame);

template <class K, class V, class Row>
Handle add_rolling(const GroupInput& input, std::string_view name, const Last& frame,
                   const Columns<PlainOf<V>, Row>& columns) {
  using Key = PlainOf<K>;
  static_assert(kRequireSerdes<Row>);
  const auto list = columns.template list_for<K>(name);
  KeyedFactory<Key, Key, Row, RollingState<Row>> factory({name});
  factory.template add_input<K, V>(input, RollingFunction<Key, V, Row>(list, frame));
  declare_rolling(factory.declaration,
                  declare_store<std::pair<Key, std::int64_t>, PartialRow<Row>>({}), list.summary,
                  frame);
  return std::move(factory).plan().front();
}

}  // namespace weir::internal
