#pragma once

#include "log/server/broker/async_reply.h"
#include "log/server/broker/fetch_memory.h"
#include "log/server/broker/share_reader.h"
#include "log/server/broker/share_sessions.h"

#include <map>
#include <memory>
#include <vector>

namespace weir::log::broker {

// A ShareFetch or ShareAcknowledge that waits for records, and until its acknowledgements are
// committed. The two waits overlap.
// Threading: confined to the connection.
class ShareExchange final : public Wait {
 public:
  using Results = std::map<TopicIdPartition, protocol::ShareFetchResponse::Partition>;
  using Encode = std::function<Reply(const Responder&, Results)>;

  // `memory` outlives the exchange.
  ShareExchange(Call& call, std::shared_ptr<ShareSession> session, GroupSettings settings,
                FetchMemory& memory, Encode encode);
  ~ShareExchange() override;
  ShareExchange(const ShareExchange&) = delete;
  ShareExchange& operator=(const ShareExchange&) = delete;

  const GroupSettings& settings() const { return settings_; }
  protocol::ShareFetchResponse::Partition& result(const TopicIdPartition& partition);
  // The callback for the outcome of the partition's acknowledgements.
  ShareStateApi::Callback expect_commit(const TopicIdPartition& partition);

  struct Limits {
    std::uint64_t fetch_number = 0;  // see ShareSession::latest_fetch
    Acquisition records = {};
    std::size_t bytes_min = 0;
    std::size_t bytes_max = 0;
    Duration wait_max = {};
  };
  // Without this call, no records are fetched.
  void start_fetch(Limits limits);
  // Partitions are read in the order of these calls.
  void add_source(ShareSource source) { sources_.push_back(std::move(source)); }
  // A new error ends the wait. One that the client has already seen does not, or it would spin.
  void fail(const TopicIdPartition& partition, std::int16_t code, ShareSession::Slot& slot);

  bool try_complete(bool is_expired) override;
  MonotonicTime retry_at() const override { return retry_at_; }

 private:
  // Returns whether the fetch is over.
  bool try_fetch();
  void read_sources(ShareReader& reader) WEIR_REQUIRES(session_->mutex);
  void watch();
  void unwatch(const ShareSource& source) const;

  const Clock& clock_;
  const Responder responder_;
  const std::shared_ptr<ShareSession> session_;
  const GroupSettings settings_;
  FetchMemory& memory_;
  const Encode encode_;
  const std::function<void()> wake_;
  Continuations commits_;
  Results results_;

  std::optional<Limits> fetch_;  // until it is over
  MonotonicTime deadline_ = {};
  MonotonicTime retry_at_ = MonotonicTime::max();
  std::vector<ShareSource> sources_;
  std::shared_ptr<Notifier> notifier_;  // null until the first attempt has found nothing
  bool has_new_error_ = false;
  std::size_t bytes_ = 0;
};

}  // namespace weir::log::broker
