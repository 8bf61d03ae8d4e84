#pragma once

#include "log/format/record/batch_builder.h"
#include "tests/cluster/sim/kafka_client.h"

namespace weir::log::sim {

// One batch. Its values are unique in a run, except that an empty one stands for a tombstone.
struct Write {
  TopicPartition partition;
  std::vector<std::string> values = {};
  std::int32_t sequence = -1;
  Offset offset = kNoOffset;           // once it is acknowledged
  std::vector<std::string> keys = {};  // if empty, each value selects one of eight

  protocol::ProduceRequest request(const BatchBuilder::Producer& producer, Timestamp now) const;
};

// The error code of the only partition; REQUEST_TIMED_OUT without a response.
std::int16_t code_of(const protocol::ProduceResponse* response);
// Records the offset of a write that was acknowledged with acks=all, and checks that it is
// committed.
void acknowledge(SimCluster& cluster, Write& write, const protocol::ProduceResponse& response);
// The history has the acknowledged write at its offset.
void check_present(SimCluster& cluster, const Write& write);

// Writes to one partition until the clients stop. An idempotent producer repeats each batch until
// it is acknowledged; the others send it once.
class SimProducer {
 public:
  struct Options {
    TopicPartition partition;
    std::int16_t acks = -1;
    bool is_idempotent = true;
    std::size_t in_flight_max = 1;
    bool is_checked = true;  // false if the topic is deleted meanwhile
    bool deletes = false;    // most keys are written once, and deleted a little later
  };
  SimProducer(Clients& clients, std::string name, Options options);

  bool is_idle() const { return is_idle_; }
  const Options& options() const { return options_; }
  const std::vector<Write>& acknowledged() const { return acknowledged_; }
  // The number of responses with each error code.
  const std::map<std::int16_t, int>& errors() const { return errors_; }
  // Requires: the cluster has been audited.
  void audit();

 private:
  void step();
  void initialize();
  void add_record(Write& write);
  void send();
  void on_response(std::size_t index, const protocol::ProduceResponse* response);
  void finish_round();

  Clients& clients_;
  Simulation& simulation_;
  const std::string name_;
  const Options options_;
  KafkaClient client_;
  BatchBuilder::Producer producer_;
  std::int32_t next_sequence_ = 0;
  std::int64_t next_value_ = 0;
  std::deque<Write> window_;
  std::size_t in_flight_ = 0;
  bool has_error_ = false;
  bool is_idle_ = false;
  std::vector<Write> acknowledged_;
  std::set<std::string> refused_;
  std::map<std::int16_t, int> errors_;
};

}  // namespace weir::log::sim
