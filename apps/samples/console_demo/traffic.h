#pragma once

#include <weir/log/producer.h>
#include <weir/runtime/rng.h>

#include <cstdint>
#include <memory>
#include <string>

namespace weir::console_demo {

// Writes the shop's input. Threading: confined to its owner.
class Traffic {
 public:
  // The records of write_history() that the session processor finishes.
  static constexpr std::uint64_t kHistoryShipments = 7;
  static constexpr std::uint64_t kHistoryDeadLetters = 5;

  // Creates the topics that are missing.
  static Result<std::unique_ptr<Traffic>> open(Backend& backend);

  // Three minutes of input from `start` on, which is always the same and contains every kind of
  // failure. It also commits offsets for the group "billing", which never reads any further.
  Status write_history(Timestamp start);
  // One random order with the current time, and sometimes a shipment or a stock level.
  Status write_live_order();
  Status flush() { return producer_->flush(); }

 private:
  Traffic(Backend& backend, std::unique_ptr<log::Producer> producer);

  Status write_order_history(Timestamp start);
  Status write_shipment_history(Timestamp start);
  Status commit_billing_offsets();
  Status write_order(const std::string& city, std::size_t customer, std::int64_t cents,
                     Timestamp time);
  Status write_malformed_order(const std::string& city, Timestamp time);
  Status write_shipment(const std::string& customer, const std::string& carrier,
                        const std::string& address, Timestamp time);
  Status write_stock(std::size_t article, std::int64_t quantity, Timestamp time);

  Backend& backend_;
  const std::unique_ptr<log::Producer> producer_;
  Rng rng_{1};
  std::uint64_t orders_ = 0;
  std::uint64_t shipments_ = 0;
};

}  // namespace weir::console_demo
