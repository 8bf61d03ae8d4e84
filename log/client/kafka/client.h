#pragma once

#include "log/client/kafka/broker_connections.h"
#include "log/client/kafka/client_config.h"
#include "log/client/kafka/deadline.h"
#include "log/client/kafka/fetch_wait.h"
#include "log/client/kafka/handles.h"
#include "log/client/kafka/token_cache.h"

#include <atomic>

namespace weir::log::kafka {

// What the clients of one backend share. Threading: thread-safe.
class ClientContext {
 public:
  explicit ClientContext(ClientConfig config)
      : config_(std::move(config)), tokens_(config_.oauth_token) {}

  const ClientConfig& config() const { return config_; }
  BrokerConnections& connections() { return connections_; }
  // For a new client.
  std::string bootstrap_servers();
  // Those and the brokers that the cluster has listed last.
  std::string known_servers();
  // Replaces the configured bootstrap servers for half a minute.
  void prefer_servers(const BrokerAddresses& servers);
  // For requests that must name a topic, or else ask for all. It is the first one that a client
  // described, which avoids a denial in the broker's authorization log, and need not exist.
  std::string sample_topic();
  void note_topic(const std::string& name);
  // When any client last received a response; at first, when the context was created.
  MonotonicTime last_response() const { return last_response_; }
  void note_response() { last_response_ = system_clock().monotonic(); }
  TokenCache& tokens() { return tokens_; }
  // Whether a broker has accepted a login with this configuration.
  bool has_logged_in() const { return has_logged_in_; }
  void set_logged_in() { has_logged_in_ = true; }
  // Until this is called, an outage is reported only by the error of KafkaBackend::open().
  void enable_outage_warnings() { next_warning_ = MonotonicTime::zero(); }
  // Logs at most one warning every 30 seconds.
  void warn_of_outage(const std::string& cause);

 private:
  const ClientConfig config_;
  BrokerConnections connections_;
  TokenCache tokens_;
  std::atomic<bool> has_logged_in_{false};
  std::atomic<MonotonicTime> last_response_{system_clock().monotonic()};
  std::atomic<MonotonicTime> next_warning_{MonotonicTime::max()};
  Mutex mutex_;
  std::string preferred_servers_ WEIR_GUARDED_BY(mutex_);
  Deadline preferred_until_ WEIR_GUARDED_BY(mutex_){Duration::zero()};
  std::string sample_topic_ WEIR_GUARDED_BY(mutex_);
};

struct ClientSpec {
  rd_kafka_type_t type = RD_KAFKA_CONSUMER;
  Properties defaults = {};  // the user's properties override these
  Properties required = {};  // these override the user's properties
  std::function<void(const rd_kafka_message_t&)> on_delivery = {};
  bool fetches = false;  // its FetchWait sets fetch.wait.max.ms, unless the user has
};

// One librdkafka handle. Turns its error codes into errors that name the underlying cause.
// Threading: thread-safe.
class Client {
 public:
  // Errors: kInvalidConfig.
  static Result<std::unique_ptr<Client>> create(std::shared_ptr<ClientContext> context,
                                                const ClientSpec& spec);
  ~Client();

  rd_kafka_t* get() const { return handle_; }
  const ClientConfig& config() const { return context_->config(); }
  std::string property(const char* name) const;
  Result<TopicPtr> topic(const std::string& name);
  Error missing_topic(const std::string& name) const;
  // Requests the metadata of one topic, which also updates the handle's own view of it.
  Result<MetadataPtr> fetch_metadata(const std::string& name, Duration timeout);
  // One request for the metadata of the brokers and of the topics that this handle has opened, or
  // of all topics if it has opened none.
  Result<MetadataPtr> list_brokers(Duration timeout);
  // Repeats that until a broker responds.
  Result<MetadataPtr> await_brokers(Duration timeout);
  Status connect(Duration timeout) { return await_brokers(timeout).status(); }
  // One request for the metadata of all topics.
  Result<MetadataPtr> list_topics(Duration timeout);

  // Sends an admin request and waits for its result event, or until `cancel` is true.
  using Request = std::function<void(rd_kafka_AdminOptions_t*, rd_kafka_queue_t*)>;
  Result<EventPtr> request(std::string_view action, Duration timeout, const Request& send,
                           const std::atomic<bool>* cancel = nullptr);

  // librdkafka abandons the lookup of a group's coordinator for a transaction after three refusals,
  // and resumes it only when a connection changes its state. So this closes the connection of the
  // last lookup, unless offsets have been sent or forget_coordinator_lookup() was called since.
  void restart_coordinator_lookup();
  void forget_coordinator_lookup();

  // Null unless the client adapts its fetch.wait.max.ms.
  FetchWait* fetch_wait() { return fetch_wait_.get(); }

  bool has_sent_join() const { return has_sent_join_; }
  // The time since the last JoinGroup, SyncGroup or Heartbeat request ended; zero during one.
  Duration group_silence() const;
  // The time since any client of the backend last received a response.
  Duration cluster_silence() const {
    return system_clock().monotonic() - context_->last_response();
  }

  // Runs pending error and delivery callbacks.
  void serve() const { rd_kafka_poll(handle_, 0); }
  // Whether a topic was reported missing or forbidden since the last call.
  bool take_topic_alert() { return topic_alert_.exchange(false); }
  // kUnauthorized while brokers reject this client's login.
  Status check_login();
  // The error that made the handle unusable, if any.
  Status check_fatal(std::string_view action);

  // "cannot <action>: <cause>". Must not be called from a callback, unlike describe().
  Status check(Code code, std::string_view action, const char* detail = nullptr);
  Status check(const rd_kafka_error_t* error, std::string_view action);
  Status check(const rd_kafka_topic_partition_list_t* results, std::string_view action);
  Error describe(Code code, std::string_view action, const char* detail = nullptr);

 private:
  struct ConnectionFailure {
    std::string cause;
    bool is_login = false;
    Deadline relevant{Duration::zero()};
  };

  explicit Client(std::shared_ptr<ClientContext> context) : context_(std::move(context)) {}
  static int timer_slack();
  void install_callbacks(rd_kafka_conf_t* conf);
  void install_socket_callbacks(rd_kafka_conf_t* conf) const;
  void install_interceptors(rd_kafka_t* handle);
  void on_request(std::int16_t api_key, int descriptor);
  void on_response(std::int16_t api_key, Code code, Duration elapsed);
  void adapt_fetch_wait();
  int close_socket(int descriptor);
  void refresh_token(rd_kafka_t* handle);
  void on_error(Code code, const char* reason);
  ConnectionFailure recent_failure();
  // The cause of a timeout or a transport failure, with the next step.
  std::string explain_outage(Code code, const std::string& cause);

  const std::shared_ptr<ClientContext> context_;  // shared: see ~GroupMember
  std::function<void(const rd_kafka_message_t&)> on_delivery_;
  rd_kafka_t* handle_ = nullptr;
  std::unique_ptr<FetchWait> fetch_wait_;
  const int timer_slack_ = timer_slack();  // of the creating thread
  std::atomic<bool> topic_alert_{false};
  std::atomic<bool> has_sent_join_{false};
  std::atomic<std::int16_t> awaited_group_key_{-1};  // the API key; -1: none
  std::atomic<MonotonicTime> group_response_at_{system_clock().monotonic()};
  std::atomic<MonotonicTime> all_down_at_{MonotonicTime::min()};
  std::atomic<int> all_down_repeats_{0};
  Mutex mutex_;
  ConnectionFailure failure_ WEIR_GUARDED_BY(mutex_);
  std::optional<int> lookup_socket_ WEIR_GUARDED_BY(mutex_);  // always an open descriptor
};

}  // namespace weir::log::kafka
