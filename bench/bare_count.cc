#include "bench/bare_count.h"

#include "bench/harness.h"
#include "log/client/kafka/handles.h"

#include <weir/state/serde.h>

#include <array>
#include <map>

namespace weir::bench {
namespace {

using log::kafka::ErrorPtr;
using RawClient = log::kafka::Owned<rd_kafka_t, rd_kafka_destroy>;
using RawMessage = log::kafka::Owned<rd_kafka_message_t, rd_kafka_message_destroy>;

constexpr int kBareTimeoutMs = 60'000;

Status check_call(rd_kafka_error_t* returned) {
  const ErrorPtr error(returned);
  return expect(!error, rd_kafka_error_string(error.get()));
}

Status check_code(rd_kafka_resp_err_t code) {
  return expect(code == log::kafka::kNoError, rd_kafka_err2str(code));
}

Result<RawClient> make_raw_client(rd_kafka_type_t type, const std::string& servers,
                                  std::map<std::string, std::string> properties) {
  properties.insert(
      {{"bootstrap.servers", servers}, {"log_level", "3"}, {"socket.nagle.disable", "true"}});
  log::kafka::ConfPtr conf(rd_kafka_conf_new());
  if (type == RD_KAFKA_PRODUCER) {
    // Without delivery reports, nothing wakes the flush of a commit, which then sleeps for 10 ms.
    rd_kafka_conf_set_dr_msg_cb(conf.get(), [](rd_kafka_t*, const rd_kafka_message_t*, void*) {});
  }
  std::array<char, 512> reason{};
  for (const auto& [name, value] : properties) {
    if (rd_kafka_conf_set(conf.get(), name.c_str(), value.c_str(), reason.data(), reason.size()) !=
        RD_KAFKA_CONF_OK) {
      return Error(Errc::kInvalidConfig, reason.data());
    }
  }
  RawClient client(rd_kafka_new(type, rd_kafka_conf_dup(conf.get()), reason.data(), reason.size()));
  WEIR_TRY(expect(client != nullptr, reason.data()));
  return client;
}

Status commit_positions(rd_kafka_t* consumer, rd_kafka_t* producer) {
  rd_kafka_topic_partition_list_t* assigned = nullptr;
  WEIR_TRY(check_code(rd_kafka_assignment(consumer, &assigned)));
  const log::kafka::ListPtr offsets(assigned);
  WEIR_TRY(check_code(rd_kafka_position(consumer, offsets.get())));
  const log::kafka::GroupMetadataPtr member(rd_kafka_consumer_group_metadata(consumer));
  WEIR_TRY(check_call(
      rd_kafka_send_offsets_to_transaction(producer, offsets.get(), member.get(), kBareTimeoutMs)));
  return check_call(rd_kafka_commit_transaction(producer, kBareTimeoutMs));
}

}  // namespace

Status run_bare_count(const std::string& servers, const std::string& id,
                      const std::atomic<bool>& stop) {
  WEIR_TRY_ASSIGN(const RawClient consumer, make_raw_client(RD_KAFKA_CONSUMER, servers,
                                                            {{"auto.offset.reset", "earliest"},
                                                             {"enable.auto.commit", "false"},
                                                             {"group.id", id}}));
  // A transaction that closely follows another is refused once, and repeated after the back-off.
  WEIR_TRY_ASSIGN(
      const RawClient producer,
      make_raw_client(RD_KAFKA_PRODUCER, servers,
                      {{"linger.ms", "0"}, {"retry.backoff.ms", "1"}, {"transactional.id", id}}));
  WEIR_TRY(check_call(rd_kafka_init_transactions(producer.get(), kBareTimeoutMs)));
  const log::kafka::TopicPtr output(
      rd_kafka_topic_new(producer.get(), (id + ".out").c_str(), nullptr));
  const log::kafka::ListPtr inputs(rd_kafka_topic_partition_list_new(1));
  rd_kafka_topic_partition_list_add(inputs.get(), (id + ".in").c_str(), RD_KAFKA_PARTITION_UA);
  WEIR_TRY(check_code(rd_kafka_subscribe(consumer.get(), inputs.get())));

  std::map<std::string, std::int64_t> counts;
  while (!stop) {
    RawMessage message(rd_kafka_consumer_poll(consumer.get(), 100));
    if (!message) {
      continue;
    }
    WEIR_TRY(check_call(rd_kafka_begin_transaction(producer.get())));
    for (; message; message.reset(rd_kafka_consumer_poll(consumer.get(), 0))) {
      WEIR_TRY(check_code(message->err));
      const std::string key(static_cast<const char*>(message->key), message->key_len);
      std::string value;
      Serde<std::int64_t>::write(++counts[key], value);
      WEIR_TRY(expect(rd_kafka_produce(output.get(), 0, RD_KAFKA_MSG_F_COPY, value.data(),
                                       value.size(), key.data(), key.size(), nullptr) == 0,
                      "cannot produce a count"));
    }
    WEIR_TRY(commit_positions(consumer.get(), producer.get()));
  }
  return {};
}

}  // namespace weir::bench
