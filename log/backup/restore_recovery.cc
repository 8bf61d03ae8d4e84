#include "log/backup/restore_recovery.h"

#include "log/directory/log_directory.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

namespace weir::log::backup {
namespace {

Status check_recovered(LogDirectory& directory, const BackedUpLog& log) {
  WEIR_TRY_ASSIGN(const std::shared_ptr<Partition> partition, directory.partition(log.name));
  const PartitionOffsets offsets = partition->offsets();
  const RecoveryReport& report = partition->recovery();
  if (offsets.log_start == log.log_start && offsets.log_end == log.end && report.damaged.empty()) {
    return {};
  }
  return Error(Errc::kCorrupt,
               fmt::format("{} was restored with the offsets [{}, {}) and {} damaged ranges, but "
                           "the backup has [{}, {}); check the disk",
                           log.name.to_string(), offsets.log_start.value(), offsets.log_end.value(),
                           report.damaged.size(), log.log_start.value(), log.end.value()));
}

// Their producers are gone, and readers would wait for the transaction timeout.
Result<std::uint64_t> abort_open_transactions(Transactions& transactions) {
  WEIR_TRY(transactions.start());
  std::uint64_t aborted = 0;
  for (const TransactionCoordinator::Description& transaction : transactions.list()) {
    if (transaction.value.status == TransactionStatus::kOngoing) {
      WEIR_TRY(transactions.init(transaction.transactional_id, transaction.value.timeout_ms));
      ++aborted;
    }
  }
  for (const TransactionCoordinator::Description& transaction : transactions.list()) {
    if (const TransactionStatus status = transaction.value.status;
        status == TransactionStatus::kPrepareCommit || status == TransactionStatus::kPrepareAbort) {
      return Error(Errc::kIo, fmt::format("cannot write the markers of transaction {:?}; check the "
                                          "disk, and run the restore again",
                                          transaction.transactional_id));
    }
  }
  return aborted;
}

}  // namespace

Result<std::uint64_t> recover_restored(FileSystem& files, const Clock& clock,
                                       const std::string& path,
                                       const std::vector<BackedUpLog>& logs, std::uint64_t seed) {
  LogDirectoryOptions options;
  options.files = &files;
  options.clock = &clock;
  options.seed = seed;
  options.wal.file_bytes_min = 64U << 10U;  // only the ends of transactions are written
  options.disk_reserve_bytes = 0;
  // The original settings are unknown, so nothing may expire or be refused because of a default.
  options.transactions.max_timeout_ms = INT32_MAX;
  options.producers.expiration_ms = INT32_MAX;
  WEIR_TRY_ASSIGN(const std::unique_ptr<LogDirectory> directory, LogDirectory::open(path, options));
  for (const BackedUpLog& log : logs) {
    WEIR_TRY(check_recovered(*directory, log));
  }
  WEIR_TRY_ASSIGN(const std::uint64_t aborted, abort_open_transactions(directory->transactions()));
  for (const BackedUpLog& log : logs) {
    WEIR_TRY_ASSIGN(const std::shared_ptr<Partition> partition, directory->partition(log.name));
    if (const PartitionOffsets at = partition->offsets(); at.last_stable < at.high_watermark) {
      WEIR_WARN("a transaction that no coordinator knows remains open partition={} offset={}",
                log.name.to_string(), at.last_stable.value());
    }
  }
  WEIR_TRY(directory->close());
  return aborted;
}

}  // namespace weir::log::backup
