#include "tests/simulation/program/feeder.h"

#include <weir/log/kafka_backend.h>
#include <weir/log/shared_log.h>
#include <weir/runtime/thread_annotations.h>
#include <weir/weir.h>

#include <fmt/format.h>
#include <librdkafka/rdkafka.h>

#include <chrono>
#include <cstdio>
#include <memory>
#include <span>
#include <sstream>
#include <utility>
#include <vector>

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
class WeirClient {
 public:
  Status open(const std::string& location, const Settings& settings) {
    if (location.starts_with('/')) {
      WEIR_TRY_ASSIGN(log_, log::SharedLog::open(location));
    } else {
      WEIR_TRY_ASSIGN(log_, log::KafkaBackend::open(location));
    }
    WEIR_TRY_ASSIGN(const log::ProducerOptions options, log::ProducerOptions::parse(settings));
    WEIR_TRY_ASSIGN(producer_, log::Producer::open(*log_, options));
    return {};
  }

  Status send(Line& line) {
    return producer_->send(
        {line.topic, {}, ByteView(line.key), ByteView(line.value), line.timestamp, {}},
        [this](const Result<log::RecordMetadata>& sent) {
          failure_ = sent.ok() ? failure_ : sent.status();
        });
  }
  Status flush() {
    WEIR_TRY(producer_->flush());
    return failure_;
  }

  Status init() { return producer_->init_transactions(); }
  Status begin() { return producer_->begin_transaction(); }
  Status commit() { return producer_->commit_transaction(); }
  Status abort() { return producer_->abort_transaction(); }

 private:
  Status failure_;
  std::unique_ptr<Backend> log_;
  std::unique_ptr<log::Producer> producer_;
};

class RdKafkaClient {
 public:
  Status open(const std::string& servers, Settings settings) {
    settings.insert({{"bootstrap.servers", servers},
                     {"partitioner", "murmur2_random"},
                     {"enable.idempotence", "true"}});
    rd_kafka_conf_t* config = rd_kafka_conf_new();
    for (const auto& [name, value] : settings) {
      if (rd_kafka_conf_set(config, name.c_str(), value.c_str(), nullptr, 0) != RD_KAFKA_CONF_OK) {
        return Error(Errc::kInvalidConfig, "librdkafka refuses " + name);
      }
    }
    rd_kafka_conf_set_opaque(config, &failure_);
    rd_kafka_conf_set_dr_msg_cb(config,
                                [](rd_kafka_t*, const rd_kafka_message_t* sent, void* failure) {
                                  if (Status status = check(sent->err); !status.ok()) {
                                    *static_cast<Status*>(failure) = std::move(status);
                                  }
                                });
    producer_.reset(rd_kafka_new(RD_KAFKA_PRODUCER, config, nullptr, 0));
    return {};
  }

  Status send(Line& line) {
    return check(rd_kafka_producev(
        producer_.get(), RD_KAFKA_VTYPE_TOPIC, line.topic.c_str(), RD_KAFKA_VTYPE_KEY,
        line.key.data(), line.key.size(), RD_KAFKA_VTYPE_VALUE, line.value.data(),
        line.value.size(), RD_KAFKA_VTYPE_TIMESTAMP, line.timestamp, RD_KAFKA_VTYPE_MSGFLAGS,
        RD_KAFKA_MSG_F_COPY, RD_KAFKA_VTYPE_END));
  }
  // rd_kafka_flush() would override linger.ms.
  Status flush() {
    while (rd_kafka_outq_len(producer_.get()) > 0) {
      rd_kafka_poll(producer_.get(), 1000);
    }
    return failure_;
  }

  Status init() { return check(rd_kafka_init_transactions(producer_.get(), -1)); }
  Status begin() { return check(rd_kafka_begin_transaction(producer_.get())); }
  // librdkafka 2.0 waits a minute for a batch that is refused after its transaction has failed or
  // while it is aborted. So these two do their own flushing.
  Status commit() {
    while (rd_kafka_flush(producer_.get(), 100) != RD_KAFKA_RESP_ERR_NO_ERROR) {
      // Inside a transaction this call fails, with the abortable error if there is one.
      rd_kafka_error_t* pending = rd_kafka_begin_transaction(producer_.get());
      const bool must_abort = rd_kafka_error_txn_requires_abort(pending) != 0;
      if (Status failure = check(pending); must_abort) {
        return failure;
      }
    }
    return check(rd_kafka_commit_transaction(producer_.get(), -1));
  }
  Status abort() {
    do {
      rd_kafka_purge(producer_.get(), RD_KAFKA_PURGE_F_QUEUE);
    } while (rd_kafka_flush(producer_.get(), 10) != RD_KAFKA_RESP_ERR_NO_ERROR);
    return check(rd_kafka_abort_transaction(producer_.get(), -1));
  }

 private:
  static Status check(rd_kafka_resp_err_t code) {
    return code == RD_KAFKA_RESP_ERR_NO_ERROR ? Status()
                                              : Error(Errc::kUnavailable, rd_kafka_err2name(code));
  }
  static Status check(rd_kafka_error_t* error) {
    const std::unique_ptr<rd_kafka_error_t, decltype(&rd_kafka_error_destroy)> owned(
        error, rd_kafka_error_destroy);
    return error == nullptr ? Status() : Error(Errc::kUnavailable, rd_kafka_error_string(error));
  }

  Status failure_;
  std::unique_ptr<rd_kafka_t, decltype(&rd_kafka_destroy)> producer_{nullptr, rd_kafka_destroy};
};

template <class Client>
Status send_all(Client& client, std::span<Line> records) {
  for (Line& record : records) {
    WEIR_TRY(client.send(record));
  }
  return {};
}

// After an abort, a transaction can fail because its sequence numbers have a gap.
template <class Client>
Status transact(Client& client, std::span<Line> records, bool aborts) {
  constexpr int kAttemptsMax = 3;
  Status done;
  for (int attempt = 0; attempt < kAttemptsMax; ++attempt) {
    WEIR_TRY(client.begin());
    done = send_all(client, records);
    if (aborts) {
      Mutex mutex;
      const MutexLock lock(mutex);
      CondVar().wait_for(mutex, std::chrono::milliseconds(80));
      return client.abort();
    }
    if (done = done.ok() ? client.commit() : done; done.ok()) {
      break;
    }
    WEIR_TRY(client.abort());
  }
  return done;
}

template <class Client>
Status feed_with(const std::string& log, const Settings& settings, std::istream& lines) {
  Client client;
  const bool is_transactional = settings.contains("transactional.id");
  WEIR_TRY(client.open(log, settings));
  WEIR_TRY(is_transactional ? client.init() : Status());
  std::vector<Line> records;
  for (std::string text; std::getline(lines, text);) {
    Line line;
    std::istringstream(text) >> line.command >> line.topic >> line.key >> line.value >>
        line.timestamp;
    if (!line.topic.empty()) {
      records.push_back(std::move(line));
      continue;
    }
    const MonotonicTime began = system_clock().monotonic();
    WEIR_TRY(is_transactional ? transact(client, records, line.command == "abort")
                              : send_all(client, records));
    WEIR_TRY(is_transactional ? Status() : client.flush());
    records.clear();
    fmt::print("{:.3f}\n",
               std::chrono::duration<double>(system_clock().monotonic() - began).count());
    static_cast<void>(std::fflush(stdout));
  }
  return {};
}

}  // namespace

Status feed(const std::string& log, const std::string& client, const Settings& settings,
            std::istream& lines) {
  return client == "librdkafka" ? feed_with<RdKafkaClient>(log, settings, lines)
                                : feed_with<WeirClient>(log, settings, lines);
}

}  // namespace weir::test::simulation
