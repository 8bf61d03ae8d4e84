#include "tests/log/inspect/dump/dump_support.h"
#include "tests/support/log_fixture.h"

#include <weir/runtime/endian.h>

#include <gtest/gtest.h>

namespace weir::log::embedded_source_test {
namespace {

using Values = std::vector<std::string>;

const std::string kSegment = "data/log/lines-0/00000000000000000000.log";

// What a source gives until it has nothing, and the errors.
struct Given {
  Values values;
  std::vector<std::string> errors;
};

Given read_all(EmbeddedLog& log, Offset from) {
  auto source = log.make_source({}).value();
  EXPECT_TRUE(source->assign({{"lines", PartitionId(0)}}).ok());
  EXPECT_TRUE(source->seek(0, from).ok());
  Given given;
  while (true) {
    const auto blocks = source->poll(Duration::zero()).value();
    if (blocks.empty()) {
      return given;
    }
    for (const RecordBlock& block : blocks) {
      if (!block.status.ok()) {
        given.errors.push_back(block.status.error().to_string());
      }
      for (const RecordView& record : block.records) {
        given.values.emplace_back(record.value.view_or_empty());
      }
    }
  }
}

// One batch each; closed.
void write_three(weir::testing::LogFixture& fixture) {
  fixture.open();
  fixture.create("lines");
  for (const char* value : {"first", "second", "third"}) {
    fixture.send("lines", {value});
  }
  fixture.close();
}

TEST(EmbeddedSource, JoinsSmallBatchesInOneBlock) {
  weir::testing::LogFixture fixture;
  write_three(fixture);
  fixture.open();
  {
    const auto source = fixture.log->make_source({}).value();
    ASSERT_TRUE(source->assign({{"lines", PartitionId(0)}}).ok());
    ASSERT_TRUE(source->seek(0, Offset(0)).ok());

    const std::vector<RecordBlock> blocks = source->poll(Duration::zero()).value();

    ASSERT_EQ(blocks.size(), 1U);
    ASSERT_EQ(blocks[0].records.size(), 3U);
    EXPECT_EQ(blocks[0].records[2].value.view(), "third");
    EXPECT_EQ(blocks[0].records[2].offset, Offset(2));
    EXPECT_EQ(blocks[0].next_offset, Offset(3));
    EXPECT_EQ(source->position(0), Offset(3));
  }
  fixture.close();
}

TEST(EmbeddedSource, GivesWhatStandsInFrontOfADamagedBatchAndSaysWhereItGoesOn) {
  weir::testing::LogFixture fixture;
  write_three(fixture);
  std::string bytes = test::get_file(*fixture.files, kSegment);
  bytes[bytes.find("second")] ^= 1;
  test::put_file(*fixture.files, kSegment, bytes);
  fixture.open();

  const Given given = read_all(*fixture.log, Offset(0));

  EXPECT_EQ(given.values, Values{"first"});
  ASSERT_EQ(given.errors.size(), 1U);
  EXPECT_NE(given.errors.front().find("lines-0 offset 1"), std::string::npos);
  EXPECT_NE(given.errors.front().find("reading can resume at offset 2"), std::string::npos);
  EXPECT_EQ(read_all(*fixture.log, Offset(2)).values, Values{"third"});
  fixture.close();
}

// The last offset of a batch is under its CRC: that of a damaged one says nothing.
TEST(EmbeddedSource, SkipsNoSoundRecordBehindABatchWhoseLastOffsetIsDamaged) {
  constexpr std::size_t kLastOffsetDeltaEnd = 27;  // docs/internals/formats/segment.md
  for (const char damage : {'\x01', '\x02'}) {
    for (const bool read_only : {true, false}) {
      SCOPED_TRACE(::testing::Message() << "delta " << int{damage} << " read only " << read_only);
      weir::testing::LogFixture fixture;
      write_three(fixture);
      std::string bytes = test::get_file(*fixture.files, kSegment);
      const std::size_t second = 12 + load_be<std::uint32_t>(bytes.data() + 8);
      bytes[second + kLastOffsetDeltaEnd - 1] = damage;
      test::put_file(*fixture.files, kSegment, bytes);
      fixture.open(read_only);

      const Given given = read_all(*fixture.log, Offset(0));

      EXPECT_EQ(given.values, Values{"first"});
      ASSERT_EQ(given.errors.size(), 1U);
      EXPECT_NE(given.errors.front().find("reading can resume at offset 2"), std::string::npos)
          << given.errors.front();
      EXPECT_EQ(read_all(*fixture.log, Offset(2)).values, Values{"third"});
      fixture.close();
    }
  }
}

}  // namespace
}  // namespace weir::log::embedded_source_test
