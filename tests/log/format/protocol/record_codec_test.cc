// The rules in which records differ from requests (WireMode).
#include "log/format/protocol/record_codec.h"

#include "tests/support/hex.h"

#include <gtest/gtest.h>

namespace weir::log::record_codec_test {
namespace {

using testing::from_hex;

TEST(RecordCodec, ReadsANegativeLengthAsEmptyOrNull) {
  // protocol_type -1, generation 7, protocol -2, leader -1, members -1
  const auto group = protocol::decode_record<protocol::GroupMetadataValue>(
      from_hex("ffff00000007fffeffffffffffff"), 0);

  ASSERT_TRUE(group.has_value());
  EXPECT_TRUE(*group == protocol::GroupMetadataValue{.generation = 7});
}

TEST(RecordCodec, ContinuesAfterATaggedFieldThatIsTooShort) {
  const std::string ids = "00000003" + std::string(32, '0');
  // Tag 1 (leader) has two of its four bytes; tag 5 (leader_recovery_state) is 1.
  const auto change = protocol::decode_record<protocol::PartitionChangeRecord>(
      from_hex(ids + "020102abcd050101"), 0);

  ASSERT_TRUE(change.has_value());
  EXPECT_EQ(change->leader, 0);
  EXPECT_EQ(change->leader_recovery_state, 1);
  // A tagged field that extends past the end of the record is still an error.
  EXPECT_FALSE(protocol::decode_record<protocol::PartitionChangeRecord>(
                   from_hex(ids + "020102abcd050201"), 0)
                   .has_value());
}

TEST(RecordCodec, ReadsMoreArrayElementsThanARequestMayHave) {
  constexpr std::size_t kCount = 0x40000;
  static_assert(kCount > protocol::WireReader::kElementsMax);
  const std::string bytes =
      from_hex("0000000100017400040000") + std::string(4 * kCount, '\0') + from_hex("ffffffff");

  const auto assignment = protocol::decode_record<protocol::ConsumerProtocolAssignment>(bytes, 0);

  ASSERT_TRUE(assignment.has_value());
  EXPECT_EQ(assignment->assigned_partitions.at(0).partitions.size(), kCount);
}

}  // namespace
}  // namespace weir::log::record_codec_test
