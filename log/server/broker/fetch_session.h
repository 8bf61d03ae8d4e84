#pragma once

#include "log/format/protocol/requests.h"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace weir::log::broker {

// What the fetch sessions of one broker share. Threading: thread-safe.
struct FetchSessionBudget {
  std::size_t bytes_max = 128U << 20U;
  std::size_t session_bytes_max = 16U << 20U;
  std::atomic<std::size_t> bytes{0};
  std::atomic<std::uint32_t> sessions_created{0};
};

// An incremental fetch session (KIP-227): the partitions that a consumer fetches, and what it was
// last told about them. A connection has at most one, which ends with the connection.
//
// Bounds: the budget. Above it no session is created, and one that grows is dropped; the client then
// sends full requests.
// Threading: confined to the connection.
class FetchSession {
 public:
  struct Entered {
    std::int16_t error_code = 0;
    std::shared_ptr<FetchSession> session = {};  // null: the request has none
  };
  // Creates, updates or closes the connection's session `current`, as the request says.
  static Entered enter(const protocol::FetchRequest& request, bool has_topic_ids,
                       const std::shared_ptr<FetchSessionBudget>& budget,
                       std::shared_ptr<FetchSession>& current);
  // Whether the request lists all partitions.
  static bool is_full(const protocol::FetchRequest& request) {
    return request.session_epoch == 0 || request.session_epoch == -1;
  }

  FetchSession(std::shared_ptr<FetchSessionBudget> budget, bool has_topic_ids);
  ~FetchSession() { budget_->bytes -= bytes_; }
  FetchSession(const FetchSession&) = delete;
  FetchSession& operator=(const FetchSession&) = delete;

  // The partitions that have returned records least recently come first, so that a response that is
  // limited in size starves none.
  std::vector<protocol::FetchRequest::Topic> topics() const;
  // Notes what the response says and sets its session ID. An incremental response loses the
  // partitions that have no news.
  void finish(protocol::FetchResponse& response, bool is_incremental);

 private:
  struct Cached {
    protocol::FetchRequest::Partition asked;
    std::uint64_t turn = 0;
    // -1 until they have been sent, and after an error.
    std::int64_t high_watermark = -1;
    std::int64_t last_stable_offset = -1;
    std::int64_t log_start_offset = -1;
  };
  using TopicKey = std::pair<std::string, Uuid>;  // one of them is empty
  using Partitions = std::map<std::int32_t, Cached>;

  // False if the session would exceed its bounds.
  bool update(const protocol::FetchRequest& request);
  bool note(const protocol::FetchResponse::Partition& result, Cached& cached);

  const std::shared_ptr<FetchSessionBudget> budget_;
  const std::int32_t id_;
  const bool has_topic_ids_;
  std::int32_t next_epoch_ = 1;
  std::uint64_t next_turn_ = 0;
  std::size_t bytes_ = 0;  // counted in the budget
  std::map<TopicKey, Partitions> topics_;
};

}  // namespace weir::log::broker
