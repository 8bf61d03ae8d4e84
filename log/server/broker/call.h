#pragma once

#include "log/coordinator/transaction/connection_number.h"
#include "log/format/protocol/requests.h"
#include "log/server/broker/authorizer.h"
#include "log/server/broker/broker.h"
#include "log/server/broker/partition_cache.h"
#include "log/server/broker/request_metrics.h"
#include "log/server/broker/wait_list.h"
#include "log/server/broker/wire_errors.h"

#include <map>
#include <set>
#include <string>
#include <utility>

// What a request handler works with.

namespace weir::log::backup {
class PinnedCut;
}

namespace weir::log::broker {

class FetchSession;
struct TopicWriter;

// The state of one connection. Threading: confined to the connection.
struct Session {
  Session(LogDirectory& directory, const BrokerOptions& options, Mode& mode, ClientInfo peer,
          const Clock& clock, std::function<void()> wake)
      : client(std::move(peer)),
        access(directory, options, client),
        partitions(directory, mode),
        waits(clock, std::move(wake)) {}

  const ClientInfo client;
  const Authorizer access;
  const ConnectionNumber number = next_connection_number();
  PartitionCache partitions;
  // By topic id. Shared with ProducerNudges, which learns of a growth on another thread.
  std::map<Uuid, std::shared_ptr<TopicWriter>> written_topics;
  std::shared_ptr<FetchSession> fetch_session;    // may be null
  std::shared_ptr<backup::PinnedCut> backup_cut;  // may be null
  // Group and member ID of the members that leave when the connection closes.
  std::set<std::pair<std::string, std::string>> members;
  WaitList waits;
};

// Sends the reply to one request. Exactly one of the copies sends, once.
// Threading: confined to the connection.
class Responder {
 public:
  Responder(const protocol::RequestFrame& request, BrokerConnection::Done done,
            RequestMetrics& metrics, MonotonicTime received)
      : api_key_(request.api_key),
        version_(request.version),
        correlation_id_(request.correlation_id),
        done_(std::move(done)),
        metrics_(&metrics),
        received_(received) {}

  template <class Response>
  Reply encode(const Response& response) const {
    Reply reply{protocol::encode_response(response, version_, correlation_id_), {}};
    std::size_t bytes = 0;
    for (const SharedSlice& slice : reply.frame) {
      bytes += slice.bytes.size();
    }
    metrics_->count_response(Response::kInfo.key, bytes);
    count_errors(response);
    return reply;
  }
  // For a response that is not encoded.
  template <class Response>
  void count_errors(const Response& response) const {
    metrics_->count_errors(Response::kInfo.key, response);
  }
  template <class Response>
  void send(const Response& response) const {
    send(encode(response));
  }
  void send(Reply reply) const {
    metrics_->count_reply(api_key_, received_);
    done_(std::move(reply));
  }

 private:
  std::int16_t api_key_;
  std::int16_t version_;
  std::int32_t correlation_id_;
  BrokerConnection::Done done_;
  RequestMetrics* metrics_;
  MonotonicTime received_;
};

// One request. A handler either returns its response, or returns void and uses `responder`.
struct Call {
  Session& session;
  const Authorizer& access;
  const protocol::RequestFrame& frame;
  std::int16_t version = 0;
  Responder responder;
};

}  // namespace weir::log::broker
