#pragma once

#include "operators/plan/plan.h"
#include "operators/task/node_clock.h"

#include <weir/operators/internal/join_plan.h>
#include <weir/operators/internal/store_cache.h>

#include <memory>
#include <utility>
#include <vector>

namespace weir::internal {

// The types and the joiner of one join.
struct JoinSpec {
  InputTypes left;
  InputTypes right;
  JoinOutput output;
};

// A key as an object and as bytes. `object` is null for a null key.
struct JoinKey {
  const void* object = nullptr;
  ByteView bytes = {};
};

inline JoinKey join_key_of(const ErasedRecord& record, ErasedSerde& serde, const Flow& flow) {
  if (record.key == nullptr) {
    return {};
  }
  return {record.key,
          flow.has_key_bytes ? flow.key_bytes.view_or_empty() : serde.write(record.key)};
}

// The context of a result that `cause` leads to.
inline Flow result_flow(const Flow& cause, const JoinKey& key, Timestamp timestamp) {
  Flow flow = cause;
  flow.record.timestamp = timestamp;
  flow.record.exact = {};
  flow.key_bytes = key.bytes;
  flow.has_key_bytes = key.object != nullptr;
  return flow;
}

inline Flow result_flow(const Flow& cause, const JoinKey& key, ExactTime time) {
  Flow flow = result_flow(cause, key, time.timestamp);
  flow.record.exact = time.nanos > 0 ? time : ExactTime();
  return flow;
}

// Base of the join operators. A join has several nodes in the plan, as in Kafka Streams; the last
// of them creates the one object that does the work.
//
// Threading: confined to the task.
class JoinOperator : public Node {
 protected:
  JoinOperator(const NodeSlot& slot, Wiring& wiring)
      : site_{wiring.task(), slot.name}, clock_(node_clock_of(wiring)) {}

  // Runs `body`. An exception follows the error policy; a returned error stops the task.
  template <class Body>
  void run(const Flow& flow, Body&& body) {
    site_.guard(flow, [&] { check(body()); });
  }
  void check(Status status) {
    if (!status.ok()) [[unlikely]] {
      site_.task.fail(std::move(status).error().with_context("join " + std::string(site_.name)),
                      FailureKind::kInfrastructure);
    }
  }
  // Runs `process(record, flow)` for each record of `parent`.
  template <class Process>
  void subscribe(const InputTypes& types, EmitterBase& parent, Process process,
                 RawReceiver* raw = nullptr) {
    const auto receive = [this, process](const ErasedRecord& record, Flow& flow) {
      run(flow, [&] { return process(record, flow); });
    };
    inlets_.push_back(types.connect(parent, receive, raw));
  }
  Status drop(DropReason reason, const Flow& flow) {
    site_.drop(reason, flow);
    return {};
  }
  // For a record that no result lacks.
  Status skip(DropReason reason, const Flow& flow) {
    site_.task.count_drop(reason, flow, site_.name);
    return {};
  }
  void set_aside(DropReason reason, const Flow& flow) {
    site_.task.set_aside(reason, flow, site_.name);
  }

  NodeSite site_;
  NodeClock& clock_;

 private:
  std::vector<std::unique_ptr<Node>> inlets_;
};

// Calls the joiner and forwards its result. If it throws, only that result is affected.
class JoinResults {
 public:
  JoinResults(const JoinOutput& output, const NodeSlot& slot, Wiring& wiring)
      : site_{wiring.task(), slot.name},
        needs_key_(output.joiner.needs_key),
        joiner_(output.joiner.create()),
        emitter_(output.create_emitter(slot, wiring)) {}

  void emit(const void* key, const void* left, const void* right, Flow& flow) {
    if (key == nullptr && needs_key_) {
      site_.drop(DropReason::kNullKey, flow);
      return;
    }
    site_.guard(flow, [&] {
      emitter_->forward(key, joiner_->invoke(key, left, right, flow), nullptr, flow);
    });
  }
  void emit_tombstone(const void* key, Flow& flow) {
    emitter_->forward(key, nullptr, nullptr, flow);
  }

 private:
  NodeSite site_;
  bool needs_key_;
  std::unique_ptr<ErasedFunction> joiner_;
  std::unique_ptr<ErasedEmitter> emitter_;
};

// Creates Logic(spec, slot, wiring). The operator may borrow the spec.
template <class Logic, class Spec, class Base = NodeFactory>
class JoinFactory : public Base {
 public:
  explicit JoinFactory(Spec spec, std::int64_t delay_ms = 0)
      : spec_(std::move(spec)), delay_ms_(delay_ms) {}

  std::unique_ptr<Node> make(const NodeSlot& slot, Wiring& wiring) const override {
    return std::make_unique<Logic>(spec_, slot, wiring);
  }
  std::int64_t result_delay_ms() const override { return delay_ms_; }

 protected:
  Spec spec_;

 private:
  std::int64_t delay_ms_;
};

}  // namespace weir::internal
