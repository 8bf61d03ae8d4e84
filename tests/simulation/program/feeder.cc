#include "tests/simulation/program/feeder.h"

#include <weir/log/kafka_backend.h>
#include <weir/log/shared_log.h>
#include <weir/weir.h>

#include <fmt/core.h>
#include <librdkafka/rdkafka.h>

#include <chrono>
#include <cstdio>
#include <memory>
#include <sstream>
#include <utility>

namespace weir::test::simulation {
namespace {

using Settings = std::map<std::string, std::string>;

struct Line {
  std::string command;
  std::string topic;
  std::string key;
  std::string value;
  Timestamp timestamp = 0;
};

// Threading: its callback ends before flush() returns.
class WeirFeeder {
 public:
  Status open(const std::string& location, const Settings& /*settings*/) {
    if (location.starts_with('/')) {
      WEIR_TRY_ASSIGN(log_, log::SharedLog::open(location));
    } else {
      WEIR_TRY_ASSIGN(log_, log::KafkaBackend::open(location));
    }
    WEIR_TRY_ASSIGN(producer_, log::Producer::open(*log_));
    return {};
  }

  Status send(Line& line) {
    return producer_->send(
        {line.topic, {}, ByteView(line.key), ByteView(line.value), line.timestamp, {}},
        [this](const Result<log::RecordMetadata>& sent) {
          failure_ = sent.ok() ? failure_ : sent.status();
        });
  }

  Status finish(const Line& /*line*/) {
    WEIR_TRY(producer_->flush());
    return failure_;
  }

 private:
  Status failure_;
  std::unique_ptr<Backend> log_;
  std::unique_ptr<log::Producer> producer_;
};

class RdKafkaFeeder {
 public:
  Status open(const std::string& servers, Settings settings) {
    settings["bootstrap.servers"] = servers;
    rd_kafka_conf_t* config = rd_kafka_conf_new();
    for (const auto& [name, value] : settings) {
      if (rd_kafka_conf_set(config, name.c_str(), value.c_str(), nullptr, 0) != RD_KAFKA_CONF_OK) {
        return Error(Errc::kInvalidConfig, "librdkafka refuses " + name);
      }
    }
    rd_kafka_conf_set_opaque(config, this);
    rd_kafka_conf_set_dr_msg_cb(config, [](rd_kafka_t*, const rd_kafka_message_t* sent, void* self) {
      if (sent->err != RD_KAFKA_RESP_ERR_NO_ERROR && sent->err != RD_KAFKA_RESP_ERR__PURGE_QUEUE) {
        static_cast<RdKafkaFeeder*>(self)->failure_ = Error(Errc::kIo, rd_kafka_err2name(sent->err));
      }
    });
    producer_.reset(rd_kafka_new(RD_KAFKA_PRODUCER, config, nullptr, 0));
    is_transactional_ = settings.contains("transactional.id");
    if (is_transactional_) {
      WEIR_TRY(check(rd_kafka_init_transactions(producer_.get(), -1)));
      return check(rd_kafka_begin_transaction(producer_.get()));
    }
    return {};
  }

  Status send(Line& line) {
    const rd_kafka_resp_err_t code = rd_kafka_producev(
        producer_.get(), RD_KAFKA_VTYPE_TOPIC, line.topic.c_str(), RD_KAFKA_VTYPE_KEY,
        line.key.data(), line.key.size(), RD_KAFKA_VTYPE_VALUE, line.value.data(),
        line.value.size(), RD_KAFKA_VTYPE_TIMESTAMP, line.timestamp, RD_KAFKA_VTYPE_MSGFLAGS,
        RD_KAFKA_MSG_F_COPY, RD_KAFKA_VTYPE_END);
    return code == RD_KAFKA_RESP_ERR_NO_ERROR ? Status() : Error(Errc::kIo, rd_kafka_err2name(code));
  }

  Status finish(const Line& line) {
    const bool aborts = line.command == "abort";
    rd_kafka_flush(producer_.get(), aborts ? 50 : -1);
    if (is_transactional_ && failure_.ok()) {
      WEIR_TRY(check(aborts ? rd_kafka_abort_transaction(producer_.get(), -1)
                            : rd_kafka_commit_transaction(producer_.get(), -1)));
      WEIR_TRY(check(rd_kafka_begin_transaction(producer_.get())));
    }
    return aborts ? failure_ = Status() : failure_;
  }

 private:
  static Status check(rd_kafka_error_t* error) {
    const std::unique_ptr<rd_kafka_error_t, decltype(&rd_kafka_error_destroy)> owned(
        error, rd_kafka_error_destroy);
    return error == nullptr ? Status() : Error(Errc::kIo, rd_kafka_error_string(error));
  }

  Status failure_;
  bool is_transactional_ = false;
  std::unique_ptr<rd_kafka_t, decltype(&rd_kafka_destroy)> producer_{nullptr, rd_kafka_destroy};
};

template <class Feeder>
Status feed_with(const std::string& log, const Settings& settings, std::istream& lines) {
  Feeder feeder;
  WEIR_TRY(feeder.open(log, settings));
  for (std::string text; std::getline(lines, text);) {
    Line line;
    std::istringstream(text) >> line.command >> line.topic >> line.key >> line.value >>
        line.timestamp;
    if (line.command == "long") {
      Serde<std::int64_t>::write(std::stoll(std::exchange(line.value, "")), line.value);
    }
    if (!line.topic.empty()) {
      WEIR_TRY(feeder.send(line));
      continue;
    }
    const MonotonicTime began = system_clock().monotonic();
    WEIR_TRY(feeder.finish(line));
    fmt::print("{:.3f}\n", std::chrono::duration<double>(system_clock().monotonic() - began).count());
    static_cast<void>(std::fflush(stdout));
  }
  return {};
}

}  // namespace

Status feed(const std::string& log, const std::string& client, const Settings& settings,
            std::istream& lines) {
  return client == "librdkafka" ? feed_with<RdKafkaFeeder>(log, settings, lines)
                                : feed_with<WeirFeeder>(log, settings, lines);
}

}  // namespace weir::test::simulation
