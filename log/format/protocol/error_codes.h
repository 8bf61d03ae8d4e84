#pragma once

#include <cstdint>

// Error codes of the Kafka protocol. GroupError and TransactionCode hold those of the coordinators.

namespace weir::log::protocol::error {

inline constexpr std::int16_t kUnknownServerError = -1;
inline constexpr std::int16_t kNone = 0;
inline constexpr std::int16_t kOffsetOutOfRange = 1;
inline constexpr std::int16_t kCorruptMessage = 2;
inline constexpr std::int16_t kUnknownTopicOrPartition = 3;
inline constexpr std::int16_t kLeaderNotAvailable = 5;
inline constexpr std::int16_t kNotLeaderOrFollower = 6;
inline constexpr std::int16_t kRequestTimedOut = 7;
inline constexpr std::int16_t kMessageTooLarge = 10;
inline constexpr std::int16_t kOffsetMetadataTooLarge = 12;
inline constexpr std::int16_t kCoordinatorLoadInProgress = 14;
inline constexpr std::int16_t kCoordinatorNotAvailable = 15;
inline constexpr std::int16_t kNotCoordinator = 16;
inline constexpr std::int16_t kInvalidTopic = 17;
inline constexpr std::int16_t kRecordListTooLarge = 18;
inline constexpr std::int16_t kNotEnoughReplicas = 19;
inline constexpr std::int16_t kInvalidRequiredAcks = 21;
inline constexpr std::int16_t kInvalidGroupId = 24;
inline constexpr std::int16_t kInvalidCommitOffsetSize = 28;
inline constexpr std::int16_t kTopicAuthorizationFailed = 29;
inline constexpr std::int16_t kGroupAuthorizationFailed = 30;
inline constexpr std::int16_t kClusterAuthorizationFailed = 31;
inline constexpr std::int16_t kInvalidTimestamp = 32;
inline constexpr std::int16_t kUnsupportedSaslMechanism = 33;
inline constexpr std::int16_t kIllegalSaslState = 34;
inline constexpr std::int16_t kUnsupportedVersion = 35;
inline constexpr std::int16_t kTopicAlreadyExists = 36;
inline constexpr std::int16_t kInvalidPartitions = 37;
inline constexpr std::int16_t kInvalidReplicationFactor = 38;
inline constexpr std::int16_t kInvalidReplicaAssignment = 39;
inline constexpr std::int16_t kInvalidConfig = 40;
inline constexpr std::int16_t kNotController = 41;
inline constexpr std::int16_t kInvalidRequest = 42;
inline constexpr std::int16_t kPolicyViolation = 44;
inline constexpr std::int16_t kOutOfOrderSequenceNumber = 45;
inline constexpr std::int16_t kInvalidProducerEpoch = 47;
inline constexpr std::int16_t kInvalidTxnState = 48;
inline constexpr std::int16_t kInvalidProducerIdMapping = 49;
inline constexpr std::int16_t kConcurrentTransactions = 51;
inline constexpr std::int16_t kTransactionCoordinatorFenced = 52;
inline constexpr std::int16_t kTransactionalIdAuthorizationFailed = 53;
inline constexpr std::int16_t kSecurityDisabled = 54;
inline constexpr std::int16_t kOperationNotAttempted = 55;
inline constexpr std::int16_t kKafkaStorageError = 56;
inline constexpr std::int16_t kSaslAuthenticationFailed = 58;
inline constexpr std::int16_t kReassignmentInProgress = 60;
inline constexpr std::int16_t kNonEmptyGroup = 68;
inline constexpr std::int16_t kGroupIdNotFound = 69;
inline constexpr std::int16_t kFetchSessionIdNotFound = 70;
inline constexpr std::int16_t kFencedLeaderEpoch = 74;
inline constexpr std::int16_t kUnknownLeaderEpoch = 75;
inline constexpr std::int16_t kUnsupportedCompressionType = 76;
inline constexpr std::int16_t kStaleBrokerEpoch = 77;
inline constexpr std::int16_t kOffsetNotAvailable = 78;
inline constexpr std::int16_t kPreferredLeaderNotAvailable = 80;
inline constexpr std::int16_t kEligibleLeadersNotAvailable = 83;
inline constexpr std::int16_t kElectionNotNeeded = 84;
inline constexpr std::int16_t kNoReassignmentInProgress = 85;
inline constexpr std::int16_t kGroupSubscribedToTopic = 86;
inline constexpr std::int16_t kInvalidRecord = 87;
inline constexpr std::int16_t kUnstableOffsetCommit = 88;
inline constexpr std::int16_t kProducerFenced = 90;
inline constexpr std::int16_t kInvalidUpdateVersion = 95;
inline constexpr std::int16_t kUnknownTopicId = 100;
inline constexpr std::int16_t kDuplicateBrokerRegistration = 101;
inline constexpr std::int16_t kBrokerIdNotRegistered = 102;
inline constexpr std::int16_t kIneligibleReplica = 107;
inline constexpr std::int16_t kNewLeaderElected = 108;
inline constexpr std::int16_t kMismatchedEndpointType = 114;
inline constexpr std::int16_t kUnsupportedEndpointType = 115;

}  // namespace weir::log::protocol::error
