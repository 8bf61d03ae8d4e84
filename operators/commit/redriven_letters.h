#pragma once

#include <weir/runtime/backend.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

namespace weir::internal {

// Every record of a topic up to its end as of now, partition by partition. Where a transaction is
// open it ends there.
Status read_to_end(Backend& log, const std::string& topic,
                   const std::function<Status(const TopicPartition&, const RecordView&)>& take);

// "<topic>.redriven", compacted: key "topic id/partition/offset" of a letter that was sent again.
std::string redriven_topic_of(const std::string& topic);
std::string redriven_key(const Uuid& topic_id, const TopicPartition& partition, Offset offset);

// The other keys of that topic begin like this. Their value is the expiry of a RedriveLock.
inline constexpr std::string_view kRedriveLockPrefix = "lock/";

// The values of a letter's key.
inline constexpr std::string_view kMarkSent = "sent";
inline constexpr std::string_view kMarkDiscarded = "discarded";
// A mark's header with the letter's record_checksum() in decimal. After an unclean election, another
// letter can have the marked offset. A mark without the header applies to any letter.
inline constexpr std::string_view kMarkChecksum = "letter.checksum";

// Which letters of a topic were sent again. Immutable value.
// Bounds: about 60 bytes a letter that was.
class RedrivenLetters {
 public:
  // Errors: kUnknownTopic (`topic`; without its ".redriven" nothing was sent).
  static Result<RedrivenLetters> read(Backend& log, const std::string& topic);
  // kMarkSent, kMarkDiscarded, or empty.
  std::string_view mark_of(const TopicPartition& partition, const RecordView& letter) const;

 private:
  struct Mark {
    bool is_discarded = false;
    std::optional<std::uint32_t> checksum;
  };
  // By key, without the topic id.
  std::unordered_multimap<std::string, Mark> marks_;
};

}  // namespace weir::internal
