#include "apps/lib/export/postgres/offsets_row.h"
#include "apps/lib/export/postgres/table_writer.h"

#include <weir/export/postgres_destination.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir {
namespace exporting {
namespace {

// More than 64 subtransactions in one transaction slow down every session of the server.
constexpr int kCopiesPerCommitMax = 60;

std::string default_table(std::string topic) {
  for (char& byte : topic) {
    if (byte == '.' || byte == '-') {
      byte = '_';
    } else if (byte >= 'A' && byte <= 'Z') {
      byte = static_cast<char>(byte - 'A' + 'a');
    }
  }
  return topic;
}

// Only the record that write() names may be blamed for an error.
Error not_of_a_record(const Error& error) {
  return error.code() == Errc::kInvalidRecord ? Error(Errc::kInvalidConfig, error.message())
                                              : error;
}

class PostgresDestination final : public ExportDestination {
 public:
  explicit PostgresDestination(PostgresDestinationOptions options)
      : options_(std::move(options)), table_text_(options_.table) {}

  std::string name() const override { return "table " + table_text_; }
  std::string location(const std::string& topic) const override {
    return fmt::format("table {} ({})",
                       options_.table.empty() ? default_table(topic) : options_.table,
                       database_of(options_.connection));
  }
  Duration commit_interval() const override { return options_.commit_interval; }
  bool accepts_redrives() const override { return true; }
  bool supports_steps() const override { return true; }
  bool applies_tombstones() const override {
    return options_.mode == PostgresDestinationOptions::Mode::kUpsert;
  }

  Result<std::optional<ExportPosition>> open(const std::string& topic) override {
    disconnect();
    Result<std::optional<ExportPosition>> position = connect(topic);
    if (!position.ok()) {
      return fail(position.error());
    }
    return position;
  }

  Result<Written> write(std::span<const ExportRecord> records) override {
    if (const Status begun = begin(); !begun.ok()) {
      return fail(begun.error());
    }
    const Result<std::size_t> taken = writer_->write(records, earlier_counts_);
    if (!taken.ok()) {
      return taken.error().code() == Errc::kInvalidRecord ? taken.error() : fail(taken.error());
    }
    // Adding a column locks readers out until the commit.
    return Written{*taken, ++copies_ >= kCopiesPerCommitMax || writer_->has_added_columns()};
  }

  Status commit(const ExportPosition& position) override {
    const Status committed = try_commit(position);
    return committed.ok() ? Status() : fail(committed.error());
  }

  Status check_last_commit() override {
    const Status checked = try_check();
    return checked.ok() ? Status() : fail(checked.error());
  }

  void set_earlier_partition_counts(std::span<const std::int32_t> counts) override {
    earlier_counts_.assign(counts.begin(), counts.end());
  }

 private:
  Status check_options() const {
    constexpr std::size_t kPrefixBytesMax =
        kIdentifierBytesMax - std::string_view("partition").size();
    constexpr Duration kTimeMax = std::chrono::days(7);
    if (options_.metadata_prefix.size() > kPrefixBytesMax ||
        options_.metadata_prefix.find('\0') != std::string::npos) {
      return Error(
          Errc::kInvalidConfig,
          fmt::format("the metadata prefix must be text of at most {} bytes", kPrefixBytesMax));
    }
    if (options_.timeout < std::chrono::milliseconds(1) ||
        options_.commit_interval < Duration::zero() ||
        std::max(options_.timeout, options_.commit_interval) > kTimeMax) {
      return Error(Errc::kInvalidConfig,
                   "the timeout must be positive, and it and the commit interval at most 7 days");
    }
    return {};
  }

  Result<std::optional<ExportPosition>> connect(const std::string& topic) {
    WEIR_TRY(check_options());
    if (options_.table.empty()) {
      table_text_ = default_table(topic);
    }
    WEIR_TRY_ASSIGN(connection_, Connection::open(options_.connection, options_.timeout));
    WEIR_TRY(start_transaction());
    WEIR_TRY_ASSIGN(
        const TableName table,
        TableName::resolve(
            *connection_, options_.table.empty() ? quote_identifier(table_text_) : options_.table));
    offsets_.emplace(*connection_, table, applies_tombstones() ? "upsert" : "append",
                     committed_.topic == topic ? committed_ : OffsetsState{topic});
    WEIR_TRY(offsets_->acquire());
    writer_.emplace(*connection_, table, options_, KeySchema(topic, offsets_->state().key_schema));
    WEIR_TRY(writer_->begin());
    WEIR_TRY(offsets_->warn_if_truncated());
    WEIR_TRY(end_transaction());
    return committed_.position;
  }

  // A pooler may run each transaction in another session, so nothing may outlast one. The server
  // ends the transaction of an export that hangs, so that another can take over. A deferred
  // constraint would fail the commit without naming a record.
  Status start_transaction() {
    if (connection_ == nullptr) {
      return Error(Errc::kClosed, "the destination has failed or was not opened; call open()");
    }
    const std::chrono::milliseconds one(1);
    is_in_transaction_ = true;
    return connection_->execute(fmt::format(
        "BEGIN ISOLATION LEVEL READ COMMITTED; SET CONSTRAINTS ALL IMMEDIATE; "
        "SET LOCAL statement_timeout = {}; SET LOCAL idle_in_transaction_session_timeout = {}; "
        "SET LOCAL TimeZone = 'UTC'; SET LOCAL DateStyle = 'ISO, YMD'; "
        "SET LOCAL IntervalStyle = 'postgres'; SET LOCAL jit = off; "
        "SELECT set_config('synchronous_commit', 'local', true) "
        "WHERE current_setting('synchronous_commit') = 'off'",
        options_.timeout / one, (options_.commit_interval + options_.timeout) / one));
  }

  Status end_transaction() {
    is_in_transaction_ = false;
    WEIR_TRY(connection_->execute("COMMIT"));
    committed_ = offsets_->state();
    return {};
  }

  Status begin() {
    if (is_in_transaction_) {
      return {};
    }
    copies_ = 0;
    WEIR_TRY(start_transaction());
    WEIR_TRY(offsets_->confirm(OffsetsRow::Access::kLock));
    WEIR_TRY(writer_->begin());
    return offsets_->warn_if_truncated();
  }

  Status try_commit(const ExportPosition& position) {
    WEIR_TRY(begin());
    WEIR_TRY(offsets_->store(position, writer_->key_schema()));
    return end_transaction();
  }

  // It takes no row lock, so that an idle export writes no WAL.
  Status try_check() {
    if (is_in_transaction_) {
      return {};
    }
    WEIR_TRY(start_transaction());
    WEIR_TRY(offsets_->confirm(OffsetsRow::Access::kRead));
    WEIR_TRY(offsets_->warn_if_truncated());
    return end_transaction();
  }

  Error fail(const Error& error) {
    if (error.code() == Errc::kFenced) {
      committed_ = {};  // that ends the export, and the next one takes the table over
    }
    disconnect();
    return not_of_a_record(error);
  }

  void disconnect() {
    writer_.reset();
    offsets_.reset();
    connection_.reset();
    is_in_transaction_ = false;
  }

  const PostgresDestinationOptions options_;
  std::string table_text_;
  std::vector<std::int32_t> earlier_counts_;
  OffsetsState committed_;
  std::unique_ptr<Connection> connection_;
  std::optional<OffsetsRow> offsets_;
  std::optional<TableWriter> writer_;
  bool is_in_transaction_ = false;
  int copies_ = 0;
};

}  // namespace
}  // namespace exporting

std::unique_ptr<ExportDestination> make_postgres_destination(PostgresDestinationOptions options) {
  return std::make_unique<exporting::PostgresDestination>(std::move(options));
}

}  // namespace weir
