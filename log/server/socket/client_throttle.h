#pragma once

#include "log/directory/metadata_cache.h"
#include "log/server/broker/broker.h"
#include "log/server/socket/quota_buckets.h"

#include <optional>
#include <string>

namespace weir::log {

// Applies the byte-rate quotas to one connection. As in Kafka (KIP-219), a response is sent at once
// with its throttle time, and the connection then starts no request for that long.
// Threading: as QuotaBuckets.
class ClientThrottle {
 public:
  // The first two arguments outlive the object.
  ClientThrottle(const MetadataCache& metadata, QuotaBuckets& buckets, std::string_view principal);

  // Charges a Produce request of `bytes`, and notes in `request` what its handler must know.
  void on_request(protocol::RequestFrame& request, std::size_t bytes, MonotonicTime now);
  // For the reply to the last request, unless that is a Produce. Charges a fetch response and sets
  // its throttle time.
  void on_reply(Reply& reply, MonotonicTime now);
  MonotonicTime muted_until() const { return muted_until_; }

 private:
  void find_quotas(const std::string& client_id);
  std::int32_t charge(const ClientQuota& quota, std::size_t bytes, MonotonicTime now);

  const MetadataCache& metadata_;
  QuotaBuckets& buckets_;
  const std::string user_;
  // The quotas were found for these two.
  std::uint64_t generation_ = 0;
  std::string client_id_;
  std::optional<ClientQuota> produce_;
  std::optional<ClientQuota> fetch_;
  bool is_fetching_ = false;
  MonotonicTime muted_until_ = {};
};

}  // namespace weir::log
