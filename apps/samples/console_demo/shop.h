#pragma once

#include <weir/operators/session.h>
#include <weir/operators/topology.h>
#include <weir/state/json_serde.h>

#include <cstdint>
#include <string>

// The applications of a small shop.

namespace weir::console_demo {

inline constexpr const char* kOrders = "orders";  // JSON, by city
inline constexpr const char* kOrderLetters = "orders.dlq";
inline constexpr const char* kRevenue = "revenue-per-minute";
inline constexpr const char* kCustomerOrders = "orders-per-customer";
inline constexpr const char* kShipments = "shipments";  // JSON, by customer
inline constexpr const char* kShipmentLetters = "shipments.dlq";
inline constexpr const char* kLabels = "labels";
inline constexpr const char* kInventory = "inventory";  // Avro, by article

inline constexpr const char* kOfflineCarrier = "zeppelin";  // every attempt fails
inline constexpr const char* kBusyCarrier = "pigeon";  // refuses a shipment until it is redriven

struct Order {
  std::string id;
  std::string customer;
  std::string article;
  std::int64_t cents = 0;
};
BOOST_DESCRIBE_STRUCT(Order, (), (id, customer, article, cents))

struct Shipment {
  std::string order;
  std::string carrier;
  std::string address;
};
BOOST_DESCRIBE_STRUCT(Shipment, (), (order, carrier, address))

// The revenue of each city and minute, and the number of orders of each customer.
Topology sales_topology();

// Prints a label for each shipment, and counts the customer's parcels.
Outcome ship(const SessionRecord& record, SessionContext& session);

}  // namespace weir::console_demo

template <>
struct weir::Serde<weir::console_demo::Order> : JsonSerde<console_demo::Order> {};
template <>
struct weir::Serde<weir::console_demo::Shipment> : JsonSerde<console_demo::Shipment> {};
