#include "log/client/kafka/silence_watch.h"

#include <weir/log/internal/remote_waits.h>

namespace weir::log {
namespace {

std::function<void(const Silence&)>& silence_observer() {
  static std::function<void(const Silence&)> observer;
  return observer;
}

std::atomic<int> g_expected_silences{0};

}  // namespace

ExpectedSilence::ExpectedSilence() {
  ++g_expected_silences;
}

ExpectedSilence::~ExpectedSilence() {
  --g_expected_silences;
}

void observe_silence(std::function<void(const Silence&)> observer) {
  silence_observer() = std::move(observer);
}

std::shared_ptr<void> watch_silence(const std::string& bootstrap_servers,
                                    const KafkaOptions& options) {
  Result<kafka::ClientConfig> config = kafka::ClientConfig::parse(bootstrap_servers, options);
  if (!config.ok()) {
    return nullptr;
  }
  return kafka::SilenceWatch::start(std::make_shared<kafka::ClientContext>(*std::move(config)));
}

namespace kafka {
namespace {

constexpr Duration kSilenceTick = std::chrono::milliseconds(200);
constexpr Duration kPingInterval = std::chrono::seconds(1);
constexpr Duration kPingWait = std::chrono::milliseconds(100);  // a later response counts too

}  // namespace

std::unique_ptr<SilenceWatch> SilenceWatch::start(std::shared_ptr<ClientContext> context) {
  return silence_observer() ? std::make_unique<SilenceWatch>(std::move(context)) : nullptr;
}

SilenceWatch::SilenceWatch(std::shared_ptr<ClientContext> context)
    : context_(std::move(context)), thread_([this] { run(); }) {}

SilenceWatch::~SilenceWatch() {
  {
    const MutexLock lock(mutex_);
    is_stopping_ = true;
    stop_signal_.notify_one();
  }
  thread_.join();
}

bool SilenceWatch::pause() {
  const MutexLock lock(mutex_);
  if (!is_stopping_) {
    stop_signal_.wait_for(mutex_, kSilenceTick);
  }
  return !is_stopping_;
}

void SilenceWatch::run() {
  Silence silence{.api_timeout = context_->config().api_timeout};
  int pings = 0;  // during this silence
  // An idle client is silent too. The rest of the timeout is enough for a server to respond.
  const Duration unpinged_max = std::max(kPingInterval, silence.api_timeout * 2 / 3);
  for (MonotonicTime previous = system_clock().monotonic(); pause();) {
    const MonotonicTime now = system_clock().monotonic();
    if (g_expected_silences > 0) {
      previous = now;
      continue;
    }
    if (context_->last_response() >= previous) {
      silence = {.api_timeout = silence.api_timeout};
      pings = 0;
    } else {
      // The time for which this process itself was suspended does not count.
      const Duration passed = std::min<Duration>(now - previous, kPingInterval);
      silence.length += passed;
      silence.pinged += pings > 0 ? passed : Duration::zero();
    }
    previous = now;
    if (silence.length >= (stop_time() ? kPingInterval : unpinged_max) &&
        silence.pinged >= pings * kPingInterval) {
      if (++pings == 2) {
        client_.reset();  // it would keep asking one broker, which may be the only silent one
      }
      silence.cause = ping();
    }
    silence_observer()(silence);
  }
}

Error SilenceWatch::ping() {
  if (!client_) {
    // The bootstrap servers may all be gone while the rest of their cluster works.
    const Properties required = {{"bootstrap.servers", context_->known_servers()},
                                 {"enable.sparse.connections", "false"}};
    Result<std::unique_ptr<Client>> created = Client::create(context_, {.required = required});
    if (!created.ok()) {
      return std::move(created).error();
    }
    client_ = *std::move(created);
  }
  client_->fetch_metadata(context_->sample_topic(), kPingWait)
      .status()
      .ignore("the context notes every response");
  return client_->describe(RD_KAFKA_RESP_ERR__TIMED_OUT, "reach the server");
}

}  // namespace kafka
}  // namespace weir::log
