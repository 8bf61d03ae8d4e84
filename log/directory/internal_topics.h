#pragma once

#include "log/coordinator/group/offsets_codec.h"
#include "log/coordinator/transaction/transactions.h"
#include "log/directory/local_controller.h"

#include <string>
#include <string_view>

namespace weir::log {

// Gives the coordinators their topics, which are created on first use.
//
// Threading: thread-safe; it has no state of its own.
class InternalTopics final : public TransactionTopics {
 public:
  InternalTopics(const DirectoryContext& context, const MetadataCache& cache, LogManager& logs,
                 LocalController& controller)
      : context_(context), cache_(cache), logs_(logs), controller_(controller) {}

  // Creates the internal topic if it is missing.
  Status ensure(std::string_view name);
  // Any partition. One of an internal topic is ready for appends. In a read-only directory it has
  // caught up with the writer.
  Result<std::shared_ptr<Partition>> open(const TopicPartition& name);
  // TransactionTopics
  std::int32_t state_partitions() override;
  Status ensure_state_topic() override;
  Result<std::shared_ptr<Partition>> open_to_append(const TopicPartition& name) override;
  Result<ProducerId> next_producer_id() override { return controller_.next_producer_id(); }

 private:
  // 0 if the topic does not exist.
  std::int32_t partitions_of(std::string_view name) const;
  Status ensure_topic(std::string_view name, std::int32_t partitions);

  const DirectoryContext& context_;
  const MetadataCache& cache_;
  LogManager& logs_;
  LocalController& controller_;
};

}  // namespace weir::log
