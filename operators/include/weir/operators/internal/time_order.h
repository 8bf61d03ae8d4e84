#pragma once

#include <weir/operators/internal/join_adapters.h>
#include <weir/operators/internal/sink_nodes.h>
#include <weir/operators/internal/window_plan.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

// The typed half of GroupedStream::in_time_order().

namespace weir::internal {

// Gives the records of the compiled operator their types again.
class TimeOrderOutlet {
 public:
  virtual ~TimeOrderOutlet() = default;
  virtual void forward(const ErasedRecord& record, Flow& flow) = 0;
  virtual void write(const ErasedRecord& record, const NodeSite& site, SinkBuffer& sink,
                     Flow& flow) = 0;
};

template <class K, class V>
class TimeOrderOutletOf final : public TimeOrderOutlet {
 public:
  TimeOrderOutletOf(const NodeSlot& slot, Wiring& wiring) { wiring.set_emitter(slot.id, emitter_); }

  static std::unique_ptr<TimeOrderOutlet> create(const NodeSlot& slot, Wiring& wiring) {
    return std::make_unique<TimeOrderOutletOf>(slot, wiring);
  }
  void forward(const ErasedRecord& record, Flow& flow) override {
    with_types(record, [&](const K* key, const V& value) { emitter_.forward(key, value, flow); });
  }
  void write(const ErasedRecord& record, const NodeSite& site, SinkBuffer& sink,
             Flow& flow) override {
    with_types(record, [&](const K* key, const V& value) {
      write_typed_record(site, sink, key, value, flow);
    });
  }

 private:
  template <class Use>
  static void with_types(const ErasedRecord& record, Use use) {
    with_type<K>(record.key, [&](const K* key) {
      with_type<V>(record.value, [&](const V* value) { use(key, *value); });
    });
  }

  Emitter<K, V> emitter_;
};

struct TimeOrderSpec {
  std::int64_t grace_ms = 0;
  std::optional<std::string> late_topic;
  InputTypes types;
  std::unique_ptr<TimeOrderOutlet> (*create_outlet)(const NodeSlot&, Wiring&) = nullptr;
};

// `rows` has the operator's name and the types of its records. Returns the group of its results.
GroupId add_time_order(const GroupInput& input, const StoreDeclaration& rows,
                       const TimeOrderSpec& spec);

}  // namespace weir::internal
