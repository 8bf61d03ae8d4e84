#include "tests/support/captured_log.h"
#include "tests/support/succeeds.h"

#include <weir/operators/app.h>
#include <weir/operators/dead_letters.h>
#include <weir/operators/debezium.h>
#include <weir/operators/internal/failed_rows.h>
#include <weir/runtime/testing/manual_clock.h>
#include <weir/runtime/testing/manual_executor.h>
#include <weir/runtime/testing/memory_backend.h>
#include <weir/runtime/testing/memory_file_system.h>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace weir::failed_rows_test {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using testing::succeeds;

struct Sale {
  std::int64_t amount = 0;
  std::optional<std::int64_t> discount;
  std::optional<std::int64_t> rebate;

  std::int64_t net() const { return amount - discount.value_or(rebate.value_or(0)); }
};
WEIR_JSON(Sale, amount, discount, rebate)
constexpr KvStore<std::int32_t, Sale> kSales{"sales"};
constexpr std::int64_t kDeleted = -1;

class FailedRows : public ::testing::Test {
 protected:
  enum class Reader { kTable, kExpiringTable, kUnnamedTable, kStream, kPlainTable, kLookup };

  FailedRows() { EXPECT_TRUE(log_.admin().create_topic({"in", 1, {}}).ok()); }

  Topology topology() {
    StreamBuilder builder({.require_names = reader_ != Reader::kUnnamedTable});
    if (reader_ == Reader::kStream) {
      debezium_stream<Sale>(builder, "in").for_each([this](const Sale& sale) {
        seen_.push_back(sale.net());
      });
    } else if (reader_ == Reader::kLookup) {
      const auto nets = debezium_table(builder, "in", kSales).map_values(&Sale::net);
      builder.from(Topic<std::string, std::string>{"lookups"})
          .select_key([](const std::string& key) { return std::int32_t{std::stoi(key)}; })
          .join(nets, [](const std::string& /*key*/, std::int64_t net) { return net; },
                {.name = "j"})
          .for_each([this](std::int64_t net) { seen_.push_back(net); });
    } else if (reader_ == Reader::kPlainTable) {  // the plan of release 0.5
      using Key = internal::ChangeKey<std::int32_t>;
      using Event = internal::ChangeEvent<Sale>;
      builder.from(Topic<Key, Event>{"in"})
          .map([](const Key& key, const Event& row) { return std::pair(*key->value, row->value); })
          .to_table(kSales);
    } else {
      auto table = debezium_table(
          builder, "in", reader_ == Reader::kUnnamedTable ? KvStore<std::int32_t, Sale>{} : kSales);
      if (reader_ == Reader::kExpiringTable) {
        table = table.expire_after(std::chrono::hours(1));
      }
      table.to_stream().for_each([this](const std::int32_t& /*key*/,
                                        const std::optional<Sale>& sale,
                                        const RecordContext& record) {
        EXPECT_EQ(record.headers.count(), record.headers.last("__debezium.oldkey") ? 1U : 0U);
        seen_.push_back(sale ? sale->net() : kDeleted);
      });
    }
    return std::move(builder).build();
  }

  // Crashes the application, starts it again and drains it. Returns its error or a failed row.
  std::string run() {
    const Status status = drain();
    return status.ok() ? "" : status.error().message();
  }

  // A deletion has no columns.
  std::string send(const char* key, const char* columns, const char* operation = "c") {
    const std::string event = fmt::format(
        R"({{"schema":{{"type":"struct","fields":[{{"field":"after","type":"struct"}}]}},)"
        R"("payload":{{"op":"{}","after":{{{}}}}}}})",
        operation, columns);
    return send_event(key, event);
  }

  std::string send_event(const char* key, const std::string& event) {
    write_event(key, event, {});
    return run();
  }

  void write_event(const char* key, const std::string& event, HeadersView headers,
                   const std::string& topic = "in") {
    const auto sink = log_.make_sink({}).value();
    const RecordRef record{.key = key != nullptr ? NullableBytes(ByteView(key)) : NullableBytes(),
                           .value = ByteView(event),
                           .timestamp = clock_.now(),
                           .headers = headers};
    EXPECT_TRUE(
        succeeds(sink->send(sink->open_topic(topic)->handle, PartitionId(0), {&record, 1})));
    EXPECT_TRUE(succeeds(sink->flush().status()));
  }

  Status drain() {
    app_.reset();
    WEIR_TRY_ASSIGN(AppOptions options, AppOptions::parse(settings_));
    options.manual_stepping = true;
    app_ = std::make_unique<App>(topology(), options, log_, Environment{clock_, files_, executor_});
    WEIR_TRY(app_->start());
    WEIR_TRY_ASSIGN(const auto watch, app_->watch_drain());
    for (int step = 0; step < 1000; ++step) {
      clock_.advance(std::chrono::milliseconds(100));
      WEIR_TRY(app_->run_once(Duration::zero()));
      WEIR_TRY_ASSIGN(const bool is_done, watch->done());
      if (is_done) {
        return internal::check_failed_rows(*app_);
      }
    }
    return Error(Errc::kTimedOut, "the drain does not end");
  }

  testing::CapturedLog logged_;
  testing::ManualClock clock_;
  testing::MemoryFileSystem files_;
  testing::ManualExecutor executor_{clock_};
  testing::MemoryBackend log_{clock_};
  std::map<std::string, std::string> settings_{
      {"application.id", "a"}, {"state.dir", "/state"}, {"weir.store.mode", "memory"}};
  Reader reader_ = Reader::kTable;
  std::vector<std::int64_t> seen_;
  std::unique_ptr<App> app_;
};

TEST_F(FailedRows, GiveAJoinNoResultUntilItsRecordIsRedriven) {
  reader_ = Reader::kLookup;
  ASSERT_TRUE(log_.admin().create_topic({"lookups", 1, {}}).ok());
  EXPECT_EQ(send("1", R"("amount":5)"), "");
  EXPECT_NE(send("1", R"("amount":null)"), "");
  write_event(nullptr, "1", {}, "lookups");
  EXPECT_NE(run(), "");
  EXPECT_THAT(seen_, ElementsAre());
  EXPECT_EQ(send("1", R"("amount":7)"), "");
  const auto expect_reason = [](const StoredDeadLetter& letter, std::string_view held) {
    EXPECT_EQ(letter.reason, "failed_row");
    EXPECT_EQ(held, "");
  };
  EXPECT_TRUE(
      succeeds(redrive_dead_letters(
                   log_, {.topic = "a-records.dlq", .filter = {}, .executes = true}, expect_reason)
                   .status()));
  EXPECT_EQ(run(), "");
  EXPECT_THAT(seen_, ElementsAre(7));
}

TEST_F(FailedRows, LastUntilTheNextEventOfTheirKey) {
  const auto names_row = AllOf(HasSubstr("key 1 of topic in"), HasSubstr("'/amount'"));
  EXPECT_EQ(send("1", R"("amount":5)"), "");
  EXPECT_THAT(send("1", R"("amount":null)"), names_row);
  EXPECT_THAT(logged_.text(), names_row);
  EXPECT_THAT(run(), names_row);
  EXPECT_THAT(send("2", R"("amount":7)"), names_row);
  EXPECT_EQ(send("1", R"("amount":5)"), "");
  EXPECT_THAT(send("2", R"("amount":"__debezium_unavailable_value")"), HasSubstr("TOAST"));
  EXPECT_EQ(send("2", "", "d"), "");
  EXPECT_THAT(send("5000000000", R"("amount":1)"), HasSubstr("key type"));
  EXPECT_EQ(send("5000000000", "", "d"), "");
  EXPECT_THAT(seen_, ElementsAre(5, 7, kDeleted));
}

TEST_F(FailedRows, FollowAnExplicitPolicy) {
  settings_["deserialization.exception.handler"] = "fail";
  EXPECT_THAT(send("1", R"("amount":null)"), HasSubstr("key 1 of topic in"));
  EXPECT_EQ(app_->state(), AppState::kError);
  settings_["deserialization.exception.handler"] = "continue";
  EXPECT_EQ(run(), "");

  settings_.erase("deserialization.exception.handler");
  settings_["errors.dead.letter.queue.topic.name"] = "letters";
  ASSERT_TRUE(log_.admin().create_topic({"letters", 1, {}}).ok());
  EXPECT_THAT(send("1", R"("amount":null)"), HasSubstr("handler=continue"));
  EXPECT_EQ(log_.records({"letters", PartitionId(0)}).size(), 1U);
}

TEST_F(FailedRows, IncludeNewRowsThatLackAnEarlierColumn) {
  EXPECT_EQ(send("1", R"("amount":5)"), "");
  EXPECT_THAT(logged_.text(), HasSubstr("no column for the optional member 'discount'"));
  EXPECT_EQ(send("1", R"("amount":5,"discount":null)"), "");
  EXPECT_THAT(send("2", R"("amount":9,"d":1)"), HasSubstr("column of the member 'discount'"));
  EXPECT_EQ(send("2", R"("amount":9,"discount":1)"), "");
  EXPECT_EQ(send("2", R"("amount":9,"rebate":2)"), "");  // the program has both names
  EXPECT_THAT(seen_, ElementsAre(5, 8, 7));
}

TEST_F(FailedRows, IncludeALossDuringAnUpgrade) {
  reader_ = Reader::kPlainTable;
  EXPECT_EQ(send("1", R"("amount":9,"discount":1)"), "");
  reader_ = Reader::kTable;
  EXPECT_THAT(send("1", R"("amount":9,"d":1)"), HasSubstr("column of the member 'discount',"));
  EXPECT_EQ(send("1", R"("amount":9,"discount":1)"), "");
  EXPECT_THAT(seen_, ElementsAre());
  EXPECT_THAT(logged_.text(), ::testing::Not(HasSubstr("starts empty")));
}

TEST_F(FailedRows, AreNoneWithoutTheInputTopic) {
  ASSERT_TRUE(succeeds(log_.admin().delete_topic("in")));
  EXPECT_EQ(run(), "");
}

TEST_F(FailedRows, AnUnchangedRowIsForwardedOnlyIfItExpires) {
  EXPECT_EQ(send("1", R"("amount":5,"seen":1)"), "");
  EXPECT_EQ(send("1", R"("amount":5,"seen":2)"), "");
  EXPECT_THAT(seen_, ElementsAre(5));
  reader_ = Reader::kExpiringTable;
  EXPECT_EQ(send("1", R"("amount":5,"seen":3)"), "");
  EXPECT_THAT(seen_, ElementsAre(5, 5));
}

TEST_F(FailedRows, AColumnThatGetsADefaultBetweenTwoRunsIsReported) {
  const std::string with_default =
      R"({"schema":{"type":"struct","fields":[{"field":"after","type":"struct","fields":[)"
      R"({"field":"discount","type":"int64","default":2}]}]},)"
      R"("payload":{"op":"c","after":{"amount":7,"discount":2}}})";
  EXPECT_EQ(send("1", R"("amount":5)"), "");
  EXPECT_THAT(logged_.text(), ::testing::Not(HasSubstr("gained a column")));
  EXPECT_EQ(send_event("2", with_default), "");
  EXPECT_THAT(logged_.text(), HasSubstr("topic in have gained a column"));
}

TEST_F(FailedRows, AnUpdateThatShiftsADeferrableKeyIsReported) {
  const auto move_row = [this](const char* from, const char* to, int transaction) {
    const std::string source = fmt::format(R"("source":{{"txId":{}}})", transaction);
    Headers headers;
    headers.add("__debezium.oldkey", ByteView(from));
    write_event(from, R"({"op":"d",)" + source + "}", {});
    write_event(to, R"({"op":"c","after":{"amount":5},)" + source + "}", headers.view());
  };
  move_row("3", "4", 7);
  move_row("2", "3", 7);
  move_row("4", "5", 8);
  EXPECT_EQ(run(), "");
  EXPECT_THAT(logged_.text(), ::testing::Not(HasSubstr("deferrable")));
  move_row("1", "2", 9);
  move_row("2", "3", 9);
  EXPECT_EQ(run(), "");
  EXPECT_THAT(logged_.text(), HasSubstr("deferrable"));
}

TEST_F(FailedRows, StopATableWithoutAStore) {
  reader_ = Reader::kUnnamedTable;
  EXPECT_EQ(send("1", R"("amount":5)"), "");
  EXPECT_THAT(send("1", R"("amount":null)"), HasSubstr("handler=continue"));
  EXPECT_THAT(seen_, ElementsAre(5));
}

TEST_F(FailedRows, StopAStreamOfInserts) {
  EXPECT_THAT(send(nullptr, R"("amount":5)", "r"), HasSubstr("debezium_stream"));
  reader_ = Reader::kStream;
  EXPECT_EQ(send(nullptr, R"("amount":6,"discount":1)"), "");
  EXPECT_EQ(send("1", R"("amount":9,"rebate":1)"), "");
  EXPECT_EQ(send("1", R"("amount":3,"rebate":1)", "u"), "");
  EXPECT_EQ(send("1", "", "d"), "");
  EXPECT_THAT(logged_.text(), HasSubstr("debezium_stream ignores"));
  EXPECT_THAT(send(nullptr, R"("amount":6)"), HasSubstr("lost the column"));
  EXPECT_THAT(seen_, ElementsAre(5, 5, 8));
}

}  // namespace
}  // namespace weir::failed_rows_test
