#pragma once

#include "log/coordinator/group/group_settings.h"
#include "log/format/protocol/requests.h"
#include "log/server/broker/mode.h"
#include "log/server/broker/share_partition_leader.h"

#include <memory>

namespace weir::log::broker {

// A partition that this node leads, with one group's state of it.
struct ShareSource {
  Replica replica = {};
  std::shared_ptr<SharePartitionLeader> leader = {};
};

// One attempt of a ShareFetch: reads partitions and acquires their records. The response refers to
// the stored batches and does not copy them.
// Threading: confined to the connection. No lock of a share-partition is held during a read.
class ShareReader {
 public:
  using Fetched = protocol::ShareFetchResponse::Partition;

  // `settings` and `clock` outlive the reader. Only the first batch may exceed `bytes_max`.
  ShareReader(const GroupSettings& settings, const Clock& clock, Acquisition fetch,
              std::size_t bytes_max);

  // Estimates the bytes that read() would find, and acquires nothing.
  std::size_t backlog_bytes(const ShareSource& source);
  // Returns an error code only if it has acquired nothing.
  std::int16_t read(const ShareSource& source, Fetched& fetched);

  std::size_t bytes() const { return bytes_; }
  bool is_full() const { return fetch_.is_full() || (bytes_ > 0 && bytes_ >= bytes_max_); }
  // When another attempt can find records without a notification.
  MonotonicTime retry_at() const { return retry_at_; }

 private:
  struct Next {
    std::int16_t code = error::kNone;
    std::optional<Offset> from = {};  // nullopt: there is nothing to read now
    Offset end = {};
  };
  Next locate(const ShareSource& source);
  Status choose_start(const ShareSource& source, const PartitionOffsets& offsets) const;
  std::size_t bytes_to_read(const ShareSource& source, int round) const;
  std::int16_t read_rounds(const ShareSource& source, Fetched& fetched);
  bool take(const ShareSource& source, Offset from, FetchResult& found, Fetched& fetched);

  const GroupSettings& settings_;
  const Clock& clock_;
  const ShareLimits limits_;
  const FetchIsolation isolation_;
  const std::size_t bytes_max_;
  Acquisition fetch_;
  std::size_t bytes_ = 0;
  MonotonicTime retry_at_ = MonotonicTime::max();
};

}  // namespace weir::log::broker
