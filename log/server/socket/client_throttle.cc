#include "log/server/socket/client_throttle.h"

#include "log/format/protocol/requests.h"

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

// It is the first field of every version of both fetch responses. Their bodies follow the slice that
// holds the size and the header.
void set_fetch_throttle_time(std::vector<SharedSlice>& frame, std::int32_t throttle_ms) {
  WEIR_ASSERT(frame.size() > 1 && frame[1].bytes.size() > sizeof(throttle_ms));
  protocol::WireWriter field(0, false);
  field.write(throttle_ms);
  frame[1].bytes.remove_prefix(sizeof(throttle_ms));
  frame.insert(frame.begin() + 1, field.slices().front());
}

}  // namespace

ClientThrottle::ClientThrottle(const MetadataCache& metadata, QuotaBuckets& buckets,
                               std::string_view principal)
    : metadata_(metadata), buckets_(buckets), user_(principal.substr(principal.find(':') + 1)) {}

void ClientThrottle::find_quotas(const std::string& client_id) {
  const std::uint64_t generation = metadata_.quota_generation();
  if (generation == generation_ && client_id == client_id_) {
    return;
  }
  generation_ = generation;
  client_id_ = client_id;
  metadata_.read([this](const MetadataImage& image) {
    produce_ = find_client_quota(image.quotas(), kProducerByteRate, user_, client_id_);
    fetch_ = find_client_quota(image.quotas(), kConsumerByteRate, user_, client_id_);
  });
}

std::int32_t ClientThrottle::charge(const ClientQuota& quota, std::size_t bytes,
                                    MonotonicTime now) {
  const std::chrono::milliseconds delay = buckets_.charge(quota, bytes, now);
  muted_until_ = now + delay;
  return static_cast<std::int32_t>(delay.count());
}

void ClientThrottle::on_request(protocol::RequestFrame& request, std::size_t bytes,
                                MonotonicTime now) {
  const bool is_produce = request.api_key == protocol::ProduceRequest::kInfo.key;
  is_fetching_ = request.api_key == protocol::FetchRequest::kInfo.key ||
                 request.api_key == protocol::ShareFetchRequest::kInfo.key;
  if (!is_produce && !is_fetching_) {
    return;
  }
  find_quotas(request.client_id);
  if (is_produce && produce_) {
    request.throttle_time_ms = charge(*produce_, bytes, now);
  } else if (is_fetching_ && fetch_) {
    request.fetch_bytes_max =
        static_cast<std::size_t>(std::min<double>(buckets_.capacity(*fetch_), INT32_MAX));
  }
}

void ClientThrottle::on_reply(Reply& reply, MonotonicTime now) {
  if (!std::exchange(is_fetching_, false) || !fetch_ || reply.frame.empty()) {
    return;
  }
  std::size_t bytes = 0;
  for (const SharedSlice& slice : reply.frame) {
    bytes += slice.bytes.size();
  }
  if (const std::int32_t throttle_ms = charge(*fetch_, bytes, now); throttle_ms > 0) {
    set_fetch_throttle_time(reply.frame, throttle_ms);
  }
}

}  // namespace weir::log
