#pragma once

#include <weir/operators/internal/lossless_serde.h>
#include <weir/operators/internal/nodes.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

// Decoded aggregates, as compiled operators handle them (docs/adr/0068-aggregates-as-objects.md).

namespace weir::internal {

// Which merges give exactly the result of adding the records one by one. Each includes the earlier.
enum class Merging : std::uint8_t {
  kNone,
  kSingleRecords,  // merging the aggregate of one record
  kAssociative,    // of consecutive records
  kCommutative,    // of any records, if those with equal timestamps keep their order
};

struct EncodedAggregate {
  NullableBytes value = {};  // null: there is no aggregate
  ByteView states = {};      // see RowStates
};

// An aggregate, or none. After a function has thrown, only load() may be called.
class AggregateObject {
 public:
  virtual ~AggregateObject() = default;
  virtual void load(const EncodedAggregate& stored) = 0;
  // Without an aggregate, it gets the initial one if the node has that.
  virtual void initialize() = 0;
  // Merges a session that follows its own records.
  virtual void absorb(const EncodedAggregate& session) = 0;
  // Adds the node's current record. Returns false if that deletes the aggregate.
  virtual bool add() = 0;
  // Requires: `later` is of the same node, and has a record. `key` is for errors.
  virtual void merge(ByteView key, const AggregateObject& later) = 0;
  // Valid until the next call on any object of the node.
  virtual EncodedAggregate encode() = 0;
};

struct AggregateTraits {
  bool is_lossless = false;
  bool is_cheap = false;  // encoding it costs less than finding its object
  bool can_grow = false;
  std::size_t object_bytes = 0;
  Merging merging = Merging::kNone;
};

// Makes the objects of one node, which borrow it.
class AggregateMaker {
 public:
  virtual ~AggregateMaker() = default;
  virtual std::unique_ptr<AggregateObject> make_aggregate() = 0;

  AggregateTraits traits;
};

// An aggregate need not be assignable.
template <class A>
void replace_aggregate(std::optional<A>& aggregate, std::optional<A>&& result) {
  aggregate.reset();
  if (result.has_value()) {
    aggregate.emplace(std::move(*result));
  }
}

template <class A>
concept HasJsonSerde = requires { Serde<A>::keeps_values(); };

template <class A>
class AggregateMakerOf : public AggregateMaker {
 public:
  std::unique_ptr<AggregateObject> make_aggregate() final {
    return std::unique_ptr<AggregateObject>(new Object(*this));
  }
  // Requires: such a maker has made it.
  static std::optional<A>& value_of(AggregateObject& object) {
    return static_cast<Object&>(object).value();
  }

 protected:
  explicit AggregateMakerOf(TaskContext& task) : decoding_task_(task) {
    constexpr bool kIsFlat = std::is_trivially_destructible_v<A>;
    traits = {.is_lossless = kIsLossless,
              .is_cheap = kIsFlat && !HasJsonSerde<A>,
              .can_grow = !kIsFlat,
              .object_bytes = sizeof(Object)};
  }

  // A node overrides those that it calls on its objects. They may point `states` to new bytes, which
  // are valid until the next call.
  virtual void initialize(std::optional<A>& /*aggregate*/) {}
  virtual void add_record(std::optional<A>& /*aggregate*/, ByteView& /*states*/) {}
  virtual void merge_session(std::optional<A>& /*aggregate*/, ByteView& /*states*/,
                             std::optional<A>& /*later*/, ByteView /*later_states*/) {}
  virtual void merge_later(ByteView /*key*/, std::optional<A>& /*aggregate*/, ByteView& /*states*/,
                           const A& /*later*/, ByteView /*later_states*/) {}

 private:
  static constexpr bool kIsLossless = is_lossless<A>();

  class Object final : public AggregateObject {
   public:
    explicit Object(AggregateMakerOf& maker) : maker_(maker) {}

    std::optional<A>& value() { return value_; }

    void load(const EncodedAggregate& stored) override {
      value_.reset();
      set_states(stored.states);
      decode(stored.value, value_);
    }
    void initialize() override { maker_.initialize(value_); }
    void absorb(const EncodedAggregate& session) override {
      std::optional<A> later;
      decode(session.value, later);
      ByteView states = states_;
      maker_.merge_session(value_, states, later, session.states);
      set_states(states);
    }
    bool add() override {
      ByteView states = states_;
      maker_.add_record(value_, states);
      set_states(states);
      return value_.has_value();
    }
    void merge(ByteView key, const AggregateObject& later) override {
      const auto& other = static_cast<const Object&>(later);
      ByteView states = other.states_;
      if (value_.has_value()) {
        states = states_;
        maker_.merge_later(key, value_, states, *other.value_, other.states_);
      } else if constexpr (kIsLossless) {  // others are never merged, and may not be copyable
        value_.emplace(*other.value_);
      }
      set_states(states);
    }
    EncodedAggregate encode() override {
      std::string& out = maker_.encoded_;
      out.clear();
      return {append_bytes(value_, out) ? NullableBytes(ByteView(out)) : NullableBytes(), states_};
    }

   private:
    void decode(NullableBytes bytes, std::optional<A>& value) {
      TaskContext& task = maker_.decoding_task_;
      if (!bytes.is_null() && !decode_own<A>(bytes, value, task, "value in store")) {
        throw_returned(task.status().error());
      }
    }
    void set_states(ByteView states) {
      if (!states.empty() || !states_.empty()) {
        states_.assign(states);
      }
    }

    AggregateMakerOf& maker_;
    std::optional<A> value_;
    std::string states_;
  };

  TaskContext& decoding_task_;
  std::string encoded_;
};

}  // namespace weir::internal
