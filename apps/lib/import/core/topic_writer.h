#pragma once

#include "apps/lib/import/core/import_record.h"

#include <weir/import/import.h>
#include <weir/runtime/internal/keyed_sink.h>

#include <map>
#include <memory>
#include <ranges>
#include <utility>

namespace weir::importing {

// Writes the records of one attempt of an import, and notices topics that lose them.
//
// Threading: confined to the import's thread. It borrows the log and the options.
class TopicWriter final : public ImportWriter {
 public:
  // `known`: the topics of the stored record.
  TopicWriter(Backend& log, const ImportOptions& options, std::unique_ptr<FencedWriter> writer,
              std::map<std::string, TopicOrigin> known)
      : log_(log), options_(options), writer_(std::move(writer)), record_{std::move(known), {}} {}

  Result<bool> open_topic(const std::string& topic, const TopicConfig& config) override;
  Status write(const std::string& topic, const RecordRef& record) override;
  Result<std::vector<Offset>> end_offsets(const std::string& topic) override;
  Result<std::optional<std::uint32_t>> sweep(const std::string& topic, std::span<const Offset> ends,
                                             std::uint32_t part, Timestamp time) override;
  Result<Keys> live_keys(const std::string& topic, std::uint32_t part,
                         const std::function<void()>& on_progress) override;
  Result<bool> forget_if_deleted(const std::string& topic) override;

  // Accepts that the known topics have lost records. Call it before any is opened.
  void start_over() { former_ = std::exchange(record_.topics, {}); }
  bool has_uncommitted() const { return uncommitted_ > 0; }
  // All that the import has ever opened.
  std::vector<std::string> topics() const {
    const auto names = std::views::keys(record_.topics);
    return {names.begin(), names.end()};
  }
  // Returns the number of records.
  Result<std::uint64_t> commit(const std::string& position);
  // Errors: kOffsetOutOfRange if an open topic was recreated or restored.
  Status check_topics();
  // Replaces an error that the transaction's timeout has caused.
  Error explain(const Error& error) const;

 private:
  struct Topic {
    internal::KeyedTopic sink;
    TopicOrigin* origin = nullptr;
    std::optional<internal::KeyLayout> layout = {};  // of this transaction
  };

  Error lost(const std::string& name, std::string_view how) const;
  Status check_origin(const std::string& name, const Result<TopicDescription>& found);
  Result<std::vector<Offset>> committed_ends(const std::string& topic);
  Result<TopicDescription> create(TopicSpec spec);
  Status adopt(const std::string& name, const TopicConfig& config, std::int64_t offsets);
  Status store(const std::string& position);

  Backend& log_;
  const ImportOptions& options_;
  const std::unique_ptr<FencedWriter> writer_;
  ImportRecord record_;
  std::map<std::string, TopicOrigin> former_;
  std::map<std::string, Topic> topics_;
  std::vector<std::map<std::string, Topic>::iterator> written_;  // in this transaction
  std::uint64_t uncommitted_ = 0;
  // A large record_ is followed by amendments, until they have had this many bytes or the topics
  // have changed.
  std::size_t amendments_left_ = 0;
  std::map<std::string, std::int64_t> amended_records_;  // of the topics that were written since
  MonotonicTime began_at_{};                             // of the first uncommitted record
};

}  // namespace weir::importing
