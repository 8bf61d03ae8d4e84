#include "operators/join/global_store_writer.h"

#include <fmt/core.h>

namespace weir::internal {

GlobalStoreWriter::GlobalStoreWriter(const PlanGlobalTable& table, state::KeyValueStore& store,
                                     ErrorResponse on_invalid)
    : table_(table), store_(store), key_(table.key()), value_(table.value()) {
  ErrorPolicies policies;
  policies.deserialization = on_invalid;
  context_.set_error_policies(policies, nullptr);
}

bool GlobalStoreWriter::is_valid(const RecordView& record, const Flow& flow) {
  const NodeSite site{context_, table_.name};
  const auto is_readable = [&](ErasedSerde& serde, NullableBytes bytes, const char* what) {
    return bytes.is_null() ||
           site.read(flow, what, [&] { return serde.read(bytes.view()).status(); });
  };
  if (record.key.is_null()) {
    context_.drop(DropReason::kNullKey, flow);
    return false;
  }
  try {
    return is_readable(*key_, record.key, "key") && is_readable(*value_, record.value, "value");
  } catch (...) {
    return false;  // the context holds the error
  }
}

Status GlobalStoreWriter::apply(PartitionId partition, std::span<const RecordView> records) {
  Flow flow;
  flow.record.topic = table_.topic;
  flow.record.partition = partition;
  for (const RecordView& record : records) {
    begin_record(record, flow);
    if (is_valid(record, flow)) {
      WEIR_TRY(store_.put(record.key.view(), record.value, record.timestamp));
    } else if (context_.failed()) {
      return Error(context_.status().error())
          .with_context(fmt::format("{}-{} offset {} (to skip such records, set "
                                    "deserialization.exception.handler=continue)",
                                    table_.topic, partition.value(), record.offset.value()));
    }
    if (store_.needs_early_commit()) {
      WEIR_TRY(publish());
    }
  }
  return publish();
}

// The store has no changelog, so its position only counts updates.
Status GlobalStoreWriter::publish() {
  state::StorePosition position = store_.position().value_or(state::StorePosition());
  position.next_offset = Offset(position.next_offset.value() + 1);
  return store_.promote(position);
}

}  // namespace weir::internal
