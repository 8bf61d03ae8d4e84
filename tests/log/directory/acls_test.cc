#include "tests/log/directory/directory_on_disk.h"
#include "tests/runtime/observe/capture.h"

#include <gmock/gmock.h>

namespace weir::log::acls_test {
namespace {

using ::testing::HasSubstr;
using Acls = std::vector<Acl>;

// Allows reading (operation 3, permission 3) the literal (3) topic (2) from any host.
Acl may_read(const std::string& user, const std::string& topic = "t") {
  return {2, topic, 3, "User:" + user, "*", 3, 3};
}

class StoredAcls : public ::testing::Test {
 protected:
  LogDirectory& log() const { return *directory_.log; }

  weir::testing::LogCapture quiet_;
  test::Directory directory_;
};

TEST(AclRecords, FollowKafkasSchema) {
  using std::string_literals::operator""s;
  Uuid id;
  id.bytes.fill('i');
  // Frame version, type, version, id, then the fields and no tagged fields.
  const std::string added = "\x01\x12\x00iiiiiiiiiiiiiiii\x02\x02t\x04\x07User:a\x02*\x05\x03\x00"s;
  const std::string removed = "\x01\x13\x00iiiiiiiiiiiiiiii\x00"s;
  const Acl acl{2, "t", 4, "User:a", "*", 5, 3};

  EXPECT_EQ(encode_metadata_record(AccessControlEntryMetadataRecord{id, acl}), added);
  EXPECT_EQ(encode_metadata_record(RemoveAccessControlEntryMetadataRecord{id}), removed);
  EXPECT_EQ(std::get<AccessControlEntryMetadataRecord>(*decode_metadata_record(added)).acl, acl);
  EXPECT_EQ(std::get<RemoveAccessControlEntryMetadataRecord>(*decode_metadata_record(removed)).id,
            id);
}

TEST_F(StoredAcls, SkipDuplicatesAndLeaveEarlierListsUnchanged) {
  directory_.open();
  const auto empty = log().acls();
  ASSERT_TRUE(log().create_acls({may_read("b"), may_read("a"), may_read("b")}).ok());
  const auto both = log().acls();
  const std::uint64_t operations = directory_.disk.operations();

  ASSERT_TRUE(log().create_acls({may_read("a")}).ok());
  ASSERT_TRUE(log().delete_acls({may_read("c")}).ok());
  EXPECT_EQ(directory_.disk.operations(), operations);
  EXPECT_EQ(log().acls(), both);

  ASSERT_TRUE(log().delete_acls({may_read("b")}).ok());
  EXPECT_EQ(*log().acls(), Acls{may_read("a")});
  EXPECT_EQ(*both, (Acls{may_read("a"), may_read("b")}));
  EXPECT_TRUE(empty->empty());
}

TEST_F(StoredAcls, SurviveAPowerCutAndARestart) {
  directory_.open();
  ASSERT_TRUE(log().create_acls({may_read("a"), may_read("b")}).ok());
  ASSERT_TRUE(log().delete_acls({may_read("a")}).ok());
  directory_.cut_power();
  directory_.open();
  EXPECT_EQ(*log().acls(), Acls{may_read("b")});

  ASSERT_TRUE(log().create_acls({may_read("c")}).ok());
  directory_.close();
  directory_.open();
  EXPECT_EQ(*log().acls(), (Acls{may_read("b"), may_read("c")}));
}

TEST_F(StoredAcls, SurviveInASnapshotAndCanBeDeletedAfterIt) {
  directory_.metadata_snapshot_bytes = 100;
  directory_.open();
  ASSERT_TRUE(log().create_acls({may_read("a"), may_read("b")}).ok());
  const TopicPartition metadata{std::string(kMetadataTopic), PartitionId(0)};
  const Offset end = log().partition(metadata).value()->offsets().log_end;
  for (int i = 0; i < 8; ++i) {
    ASSERT_TRUE(log().create_acls({may_read("passing")}).ok());
    ASSERT_TRUE(log().delete_acls({may_read("passing")}).ok());
  }
  ASSERT_GE(log().partition(metadata).value()->offsets().log_start, end);
  directory_.close();
  directory_.open();
  EXPECT_EQ(*log().acls(), (Acls{may_read("a"), may_read("b")}));

  ASSERT_TRUE(log().delete_acls({may_read("a")}).ok());
  directory_.cut_power();
  directory_.open();
  EXPECT_EQ(*log().acls(), Acls{may_read("b")});
}

TEST_F(StoredAcls, RefuseAWholeChangeThatExceedsALimit) {
  directory_.open();
  ASSERT_TRUE(log().create_acls({may_read("a")}).ok());
  Acls many;
  for (int i = 0; i < 10'000; ++i) {
    many.push_back(may_read(std::to_string(i)));
  }
  EXPECT_THAT(log().create_acls(many).error().message(), HasSubstr("the limit is 10000"));
  const Status too_long = log().create_acls({may_read("b"), may_read("c", std::string(4096, 't'))});
  EXPECT_EQ(too_long.error().code(), Errc::kInvalidArgument);
  EXPECT_EQ(*log().acls(), Acls{may_read("a")});
}

TEST_F(StoredAcls, AreVisibleToAReaderThatCannotChangeThem) {
  directory_.open();
  LogDirectoryOptions options = directory_.options();
  options.read_only = true;
  const auto reader = LogDirectory::open("data", options).value();
  ASSERT_TRUE(log().create_acls({may_read("a")}).ok());
  ASSERT_TRUE(reader->refresh().ok());
  EXPECT_EQ(*reader->acls(), Acls{may_read("a")});
  EXPECT_EQ(reader->create_acls({may_read("b")}).error().code(), Errc::kReadOnly);
  EXPECT_EQ(reader->delete_acls({may_read("a")}).error().code(), Errc::kReadOnly);
}

TEST(ClusterId, ComesFromMetaPropertiesAndSurvivesARestart) {
  test::Directory directory;
  directory.open();
  const std::string id = directory.log->cluster_id();
  EXPECT_EQ(id.size(), 22U);
  EXPECT_THAT(test::file_text(directory.disk, "data/log/meta.properties"),
              HasSubstr("cluster.id=" + id + "\n"));
  directory.close();
  directory.open();
  EXPECT_EQ(directory.log->cluster_id(), id);
}

}  // namespace
}  // namespace weir::log::acls_test
