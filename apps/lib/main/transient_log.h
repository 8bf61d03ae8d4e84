#pragma once

#include "apps/lib/main/transient_topics.h"

#include <weir/runtime/backend.h>

#include <memory>
#include <string>

namespace weir::main_program {

// The log of a run on files or a replay (docs/adr/0050), for an application that never restarts.
//
// A record is visible when it is sent, and nothing is synced. Work cannot be repeated, so reading a
// changelog or a purged record, and aborting a transaction with records, fail with kUnsupported.
// Every member of a group gets all partitions.
class TransientLog final : public Backend {
 public:
  TransientTopics& admin() override { return topics_; }
  Result<std::unique_ptr<RecordSource>> make_source(const SourceOptions& options) override;
  Result<std::unique_ptr<RecordSink>> make_sink(const SinkOptions& options) override;
  Result<std::unique_ptr<Group>> make_group(const std::string& group_id) override;

 private:
  TransientTopics topics_;
};

}  // namespace weir::main_program
