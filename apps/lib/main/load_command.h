#pragma once

#include "apps/lib/cli/backfill.h"
#include "apps/lib/cli/bell.h"
#include "apps/lib/cli/log_handle.h"
#include "apps/lib/cli/write_order.h"
#include "apps/lib/main/file_options.h"
#include "apps/lib/main/program_registry.h"
#include "apps/lib/main/topic_records.h"

#include <weir/runtime/memory_budget.h>

#include <atomic>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace weir::main_program {

// The files of --load, which it writes to the topology's input topics.
class FileLoad final : public cli::Feeder {
 public:
  // Reads all files, so that nothing is written unless they can be read. The options outlive it.
  static Result<std::unique_ptr<FileLoad>> read(const std::string& program,
                                                const Topology& topology, AppOptions defaults,
                                                const cli::StreamOptions& options,
                                                const FileOptions& files);

  // Opens the program's log, writes the records and closes it. A signal interrupts it.
  Status run_alone(ProgramRegistry& registry);

  // Creates the missing topics. It precedes run().
  Status open(Backend& log, ProgramRegistry& registry);
  Status run(log::Producer& producer, const std::string& /*topic*/) override;
  void stop() override;

 private:
  struct Target {
    cli::Backfill backfill;
    std::unique_ptr<TopicRecords> records;
    std::uint64_t sent_bytes = 0;
    internal::ExactTime time = {};  // of its last record
    std::uint32_t ties = 0;         // how many records had that time
  };

  FileLoad(const std::string& program, const internal::UserTopics& topics,
           const AppOptions& settings, const cli::StreamOptions& options, const FileOptions& files);
  Status run_on(cli::LogHandle& log, ProgramRegistry& registry);
  Status send(log::Producer& producer, Target& target, const SortedInput::Record& record);
  void await_turn(Timestamp event_time);

  const std::string program_;
  const cli::StreamOptions& options_;
  const FileOptions& files_;
  const MemoryBudget::Limit memory_limit_;
  cli::Notices notices_;
  SortedInput input_;
  Admin* admin_ = nullptr;
  std::atomic<bool> stop_{false};
  cli::Bell bell_;
  std::optional<std::pair<Timestamp, MonotonicTime>>
      first_;  // the first event time, and when it was sent
  Timestamp time_ = 0;
  std::optional<cli::WriteOrder> order_;  // if the records go to several partitions
  const internal::UserTopics topics_;
  SerdeEnvironment serdes_;                // open() adds the registry
  std::set<std::string> numbered_topics_;  // whose rows of equal times get numbers
  std::uint64_t written_ = 0;
};

// The name of the application if it is running, for a cli::WriteOrder.
Result<std::optional<std::string>> name_if_running(Admin& admin, const std::string& application);

// Creates the topics that do not exist.
Status create_missing_topics(Admin& admin, const std::map<std::string, TopicConfig>& topics,
                             std::int32_t partitions);

}  // namespace weir::main_program
