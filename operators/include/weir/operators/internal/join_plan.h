#pragma once

#include <weir/operators/internal/erased.h>
#include <weir/operators/internal/plan_builder.h>
#include <weir/operators/join_options.h>

#include <functional>
#include <memory>
#include <string>
#include <string_view>

// The compiled half of the join DSL. Invalid arguments are reported to the PlanBuilder.

namespace weir::internal {

enum class JoinKind { kInner, kLeft, kOuter };

struct InputTypes {
  SerdeFactory key = nullptr;
  SerdeFactory value = nullptr;
  // Subscribes to the records of `parent` for as long as the result lives.
  std::unique_ptr<Node> (*connect)(EmitterBase& parent, ErasedReceiver receiver,
                                   RawReceiver* raw) = nullptr;
};

struct JoinInput {
  Handle handle;
  InputTypes types;
  StoreDeclaration rows;  // without a name
  bool key_changed = false;
  RepartitionFactories repartition = {};  // of a stream that has serdes
};

struct JoinFunction {
  std::function<std::unique_ptr<ErasedFunction>()> create;
  bool needs_key = false;  // cannot be called with a null key
};

struct JoinOutput {
  JoinKind kind = JoinKind::kInner;
  JoinFunction joiner;
  std::unique_ptr<ErasedEmitter> (*create_emitter)(const NodeSlot&, Wiring&) = nullptr;
  StoreDeclaration store = {};  // of a resulting table
};

struct JoinValidity {
  JoinFunction until;  // returns a Timestamp; empty if records are valid for ever
  std::int64_t grace_ms = 0;
};

struct GlobalTableHandle {
  std::shared_ptr<PlanBuilder> plan;
  std::size_t index = 0;  // in Plan::global_tables
};

Handle add_stream_join(const JoinInput& left, const JoinInput& right, const JoinOutput& output,
                       const JoinWindows& windows, const StreamJoined& options);
Handle add_validity_join(const JoinInput& left, const JoinInput& right, const JoinOutput& output,
                         const JoinValidity& validity, const ValidityJoined& options);
Handle add_stream_table_join(const JoinInput& stream, const JoinInput& table,
                             const JoinOutput& output, const Joined& options);
Handle add_table_join(const JoinInput& left, const JoinInput& right, const JoinOutput& output);
Handle add_foreign_key_join(const JoinInput& left, const JoinInput& right, const JoinOutput& output,
                            const JoinFunction& foreign_key, std::string_view name);
Handle add_global_join(const JoinInput& stream, const GlobalTableHandle& table,
                       const JoinOutput& output, const JoinFunction& table_key);

GlobalTableHandle add_global_table(std::shared_ptr<PlanBuilder> builder, std::string_view topic,
                                   const StoreDeclaration& store, const InputTypes& types);
void name_global_table(const GlobalTableHandle& table, std::string_view name,
                       std::string_view source_name);

}  // namespace weir::internal
