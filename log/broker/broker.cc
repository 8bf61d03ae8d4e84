#include "log/broker/broker.h"

#include "log/broker/connection.h"

#include <set>
#include <utility>

namespace weir::log {
namespace {

class DirectoryBroker final : public Broker {
 public:
  DirectoryBroker(LogDirectory& directory, Executors executors, BrokerOptions options)
      : directory_(directory),
        options_(std::move(options)),
        scheduler_(std::make_shared<broker::Scheduler>(executors)),
        router_(directory, options_) {}

  ~DirectoryBroker() override {
    scheduler_->stop();
    for (const auto& connection : connections_) {
      connection->abandon();
    }
  }

  std::shared_ptr<BrokerConnection> connect(ClientInfo client) override {
    const auto connection = std::make_shared<broker::Connection>(
        scheduler_, router_, [this](const std::shared_ptr<broker::Connection>& finished) {
          const MutexLock lock(mutex_);
          connections_.erase(finished);
        });
    connection->start(directory_, options_, std::move(client));
    const MutexLock lock(mutex_);
    connections_.insert(connection);
    // Dropping the handle closes the connection.
    return {connection.get(), [connection](BrokerConnection* /*same*/) { connection->close(); }};
  }

 private:
  LogDirectory& directory_;
  const BrokerOptions options_;
  const std::shared_ptr<broker::Scheduler> scheduler_;
  broker::Router router_;
  Mutex mutex_;
  std::set<std::shared_ptr<broker::Connection>> connections_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace

std::unique_ptr<Broker> Broker::create(LogDirectory& directory, Executors executors,
                                       BrokerOptions options) {
  return std::make_unique<DirectoryBroker>(directory, executors, std::move(options));
}

}  // namespace weir::log
