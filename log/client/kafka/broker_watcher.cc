#include "log/client/kafka/broker_watcher.h"

namespace weir::log::kafka {
namespace {

constexpr Duration kWatchInterval = std::chrono::milliseconds(500);
constexpr Duration kWatchTimeoutMin = std::chrono::seconds(1);
constexpr Duration kWatchTimeoutMax = std::chrono::seconds(3);

}  // namespace

BrokerWatcher::BrokerWatcher(std::shared_ptr<ClientContext> context)
    : context_(std::move(context)), timeout_(kWatchTimeoutMin) {
  thread_ = std::thread([this] {
    while (pause()) {
      if (const BrokerAddresses witnesses = context_->connections().witnesses();
          !witnesses.empty()) {
        ask(witnesses).ignore("without metadata no broker counts as gone");
      } else {
        client_.reset();
      }
    }
  });
}

BrokerWatcher::~BrokerWatcher() {
  {
    const MutexLock lock(mutex_);
    is_stopping_ = true;
    stop_signal_.notify_one();
  }
  thread_.join();
}

bool BrokerWatcher::pause() {
  const MutexLock lock(mutex_);
  if (!is_stopping_) {
    stop_signal_.wait_for(mutex_, kWatchInterval);
  }
  return !is_stopping_;
}

Status BrokerWatcher::ask(const BrokerAddresses& witnesses) {
  if (!client_) {
    const Properties required = {{"allow.auto.create.topics", "false"},
                                 {"bootstrap.servers", server_list(witnesses)},
                                 {"enable.sparse.connections", "true"}};
    WEIR_TRY_ASSIGN(client_, Client::create(context_, {.required = required}));
  }
  WEIR_TRY_ASSIGN(TopicPtr topic, client_->topic(context_->sample_topic()));
  const rd_kafka_metadata_t* response = nullptr;
  Code code = rd_kafka_metadata(client_->get(), 0, topic.get(), &response, to_ms(timeout_));
  topic.reset();  // before the client
  const MetadataPtr metadata(response);
  // A Weir node that is still catching up responds like this, with an incomplete list of brokers.
  const bool is_catching_up = code == kNoError && metadata->topic_cnt == 1 &&
                              metadata->topics->err == RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE;
  if (is_catching_up) {
    code = RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE;
  }
  Status status = client_->check(code, "list the brokers");
  if (status.ok()) {
    timeout_ = kWatchTimeoutMin;
    context_->connections().drop_dead(brokers_of(*metadata));
  } else {
    // The client would keep asking the same broker, or know no other than the silent one.
    client_.reset();
    timeout_ = std::min(2 * timeout_, kWatchTimeoutMax);
  }
  return status;
}

}  // namespace weir::log::kafka
