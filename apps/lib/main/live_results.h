#pragma once

#include "apps/lib/main/plain_records.h"
#include "apps/lib/main/result_printer.h"

#include <map>
#include <memory>
#include <string>
#include <utility>

namespace weir::main_program {

// Prints the committed records of output topics as they appear.
// Threading: confined to its owner, which keeps the references alive.
class LiveResults {
 public:
  using Outputs = std::map<std::string, internal::UserTopic>;
  // The next offset to print, by a text without spaces that names the topic's id and the partition.
  using Positions = std::map<std::string, std::int64_t>;

  // The present ends of those outputs that exist.
  static Result<Positions> ends_of(Admin& admin, const Outputs& outputs);

  // A partition that `start` lacks is printed from its beginning.
  LiveResults(Backend& log, const ResultPrinter& printer, const Topology& topology,
              SerdeEnvironment serdes, Positions start);

  // Prints what the outputs have now. Errors: the log's and the serdes'; kClosed if stdout is.
  Status print(const Outputs& outputs);
  // All records before these have been written to stdout.
  const Positions& positions() const { return positions_; }
  const std::map<TopicPartition, Offset>& printed() const { return printed_; }

 private:
  struct Output {
    Output(const std::string& name, const internal::UserTopic& topic,
           const SerdeEnvironment& serdes, ResultLines form)
        : records(name, topic, serdes), lines(std::move(form)) {}

    PlainRecords records;
    ResultLines lines;
    std::unique_ptr<RecordSource> source;
  };
  Status print_partition(Output& output, const TopicPartition& partition, std::int64_t& position);

  Backend& log_;
  const ResultPrinter& printer_;
  const Topology& topology_;
  const SerdeEnvironment serdes_;
  const bool has_chosen_outputs_ = internal::user_topics(topology_).chosen_outputs.has_value();
  Positions positions_;
  std::map<TopicPartition, Offset> printed_;  // the same, of the partitions that print() has seen
  std::map<TopicPartition, std::unique_ptr<Output>> outputs_;
};

}  // namespace weir::main_program
