#include "log/server/broker/wire_errors.h"

namespace weir::log::broker {

std::int16_t storage_code(const Error& failure) {
  switch (failure.code()) {
    case Errc::kInvalidArgument:
      return error::kInvalidRequest;
    case Errc::kInvalidConfig:
      return error::kInvalidConfig;
    case Errc::kInvalidTopic:
      return error::kInvalidTopic;
    case Errc::kUnknownTopic:
      return error::kUnknownTopicOrPartition;
    case Errc::kTopicExists:
      return error::kTopicAlreadyExists;
    case Errc::kOffsetOutOfRange:
      return error::kOffsetOutOfRange;
    case Errc::kRecordTooLarge:
      return error::kMessageTooLarge;
    case Errc::kInvalidTimestamp:
      return error::kInvalidTimestamp;
    case Errc::kInvalidRecord:
    case Errc::kUnsupported:
      return error::kInvalidRecord;
    case Errc::kCorrupt:
      return error::kCorruptMessage;
    case Errc::kTimedOut:
      return error::kRequestTimedOut;
    case Errc::kOutOfOrderSequence:
      return error::kOutOfOrderSequenceNumber;
    case Errc::kFenced:
    case Errc::kInvalidProducerEpoch:
      return error::kInvalidProducerEpoch;
    case Errc::kInvalidTxnState:
      return error::kInvalidTxnState;
    case Errc::kUnavailable:
      return error::kNotEnoughReplicas;
    case Errc::kClosed:  // the leader changed, the topic was deleted, or the server stops
      return error::kNotLeaderOrFollower;
    default:
      return error::kKafkaStorageError;
  }
}

Outcome outcome_of(const Status& status) {
  if (status.ok()) {
    return {};
  }
  // That message suggests other topics, which the client may not be allowed to see.
  if (status.error().code() == Errc::kUnknownTopic) {
    return {error::kUnknownTopicOrPartition};
  }
  return {storage_code(status.error()), status.error().message()};
}

std::int16_t check_leader_epoch(std::int32_t known, LeaderEpoch current) {
  if (known < 0 || known == current.value()) {
    return error::kNone;
  }
  return known < current.value() ? error::kFencedLeaderEpoch : error::kUnknownLeaderEpoch;
}

}  // namespace weir::log::broker
