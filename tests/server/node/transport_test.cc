#include "log/server/socket/listener_config.h"
#include "log/server/socket/node_handshake.h"
#include "log/server/socket/tcp_transport.h"
#include "tests/server/net/served_log.h"
#include "tests/server/node/node_testing.h"
#include "tests/server/security/identity.h"
#include "tests/support/captured_log.h"

#include <weir/runtime/rng.h>
#include <weir/runtime/testing/manual_clock.h>

#include <gmock/gmock.h>

#include <list>

namespace weir::log::transport_test {

using net_testing::eventually;
using net_testing::RawClient;
using net_testing::size_prefix;
using ::testing::HasSubstr;

// Only the manual clock lets it pass. It also sets the pace of pings, which is real.
constexpr Duration kSession = std::chrono::milliseconds(160);

std::vector<SharedSlice> pieces(const std::vector<std::string>& texts) {
  std::vector<SharedSlice> slices;
  for (const std::string& text : texts) {
    const SharedBytes owner = SharedBytes::copy_of(text);
    slices.push_back({owner, owner.view()});
  }
  return slices;
}

std::string frame(std::int16_t type, const std::vector<SharedSlice>& body) {
  std::string bytes(2, '\0');
  store_be(bytes.data(), type);
  for (const SharedSlice& piece : body) {
    bytes += piece.bytes;
  }
  return size_prefix(bytes.size()) + bytes;
}

struct Station {
  struct Received {
    Peer from;
    std::int16_t type = 0;
    std::string body;
  };

  std::vector<Received> received() {
    const MutexLock lock(mutex);
    return messages;
  }
  std::string refusal() {
    const MutexLock lock(mutex);
    return refused;
  }
  // These two send until the outcome is reached.
  bool reaches(Station& other) const {
    const std::size_t before = other.received().size();
    return eventually([&] {
      transport->send(other.peer.id, 100, pieces({"hello"}));
      return other.received().size() > before;
    });
  }
  bool fails_with(NodeId to, std::string_view problem) const {
    return eventually([&] {
      transport->send(to, 100, pieces({"hello"}));
      return transport->problems().find(problem) != std::string::npos;
    });
  }

  Peer peer;
  Mutex mutex;
  std::vector<Received> messages WEIR_GUARDED_BY(mutex);
  std::string refused WEIR_GUARDED_BY(mutex);
  std::unique_ptr<TcpTransport> transport;
};

struct NodeTransport : ::testing::Test {
  Station& start(NodeId id, TcpTransportOptions options = {}, const std::string& host = "127.0.0.1",
                 std::uint16_t port = 0) {
    options.cluster_id = options.cluster_id.empty() ? "ours" : options.cluster_id;
    options.address = SocketAddress::resolve(host, port).value();
    options.session_timeout = kSession;
    Station& station = stations.emplace_back();
    station.transport = TcpTransport::open(options, clock).value();
    station.peer = {id, rng.uuid(), rng.uuid(), station.transport->address()};
    station.transport->start(
        station.peer,
        {.on_message =
             [&station](const Peer& from, std::int16_t type, const SharedSlice& body) {
               const MutexLock lock(station.mutex);
               station.messages.push_back({from, type, std::string(body.bytes)});
             },
         .on_refused =
             [&station](const Error& cause) {
               const MutexLock lock(station.mutex);
               station.refused = cause.message();
             }});
    return station;
  }
  Station& start_calling(const Station& target, NodeId id,
                         const TcpTransportOptions& options = {}) {
    Station& station = start(id, options);
    station.transport->set_address(target.peer.id, target.peer.address);
    return station;
  }
  TcpTransportOptions with_sasl(const SaslCredentials& credentials) const {
    return {.security = {.sasl = credentials,
                         .users_file = scratch.path("users"),
                         .sasl_mechanisms = {"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"},
                         .super_users = {"User:admin"}}};
  }
  // The identities are self-signed, and all in `trusted` are accepted as issuers.
  TcpTransportOptions with_tls(const char* name, const std::vector<std::string>& trusted) const {
    std::string issuers;
    for (const std::string& other : trusted) {
      issuers += read_file(posix_file_system(), identity(other)).value();
    }
    const std::string trust = scratch.path(fmt::format("trust-{}", stations.size()));
    EXPECT_TRUE(replace_file_unsynced(posix_file_system(), trust, issuers).ok());
    return {.security = {.tls = TlsOptions{identity(name), "", "", trust},
                         .super_users = {"User:CN=admin,O=Weir"}}};
  }
  std::string identity(const std::string& name) const {
    std::string path = scratch.path(name);
    if (!path_exists(posix_file_system(), path)) {
      net_testing::write_identity(path, name.c_str());
    }
    return path;
  }
  // A node that says hello and then nothing.
  RawClient introduce(const Station& target, NodeId id) {
    RawClient client(target.peer.address);
    const NodeHello hello{.cluster_id = "ours",
                          .peer = {id, rng.uuid(), rng.uuid(), target.peer.address},
                          .expected_id = target.peer.id};
    client.send(frame(node_frame::kHello, hello.encode()));
    EXPECT_EQ(load_be<std::int16_t>(client.receive().value().data()), node_frame::kWelcome);
    return client;
  }
  static void expect_disconnect(const RawClient& client) {
    while (const std::optional<std::string> received = client.receive()) {
      ASSERT_EQ(load_be<std::int16_t>(received->data()), node_frame::kPing);
    }
  }
  std::string warnings() {
    stations.clear();
    return captured.text();
  }
  void TearDown() override { EXPECT_THAT(warnings(), ::testing::Not(HasSubstr("-secret"))); }

  weir::testing::CapturedLog captured;
  net_testing::ScratchDirectory scratch;
  weir::testing::ManualClock clock;
  Rng rng{7};
  std::list<Station> stations;
};

TEST_F(NodeTransport, CarriesMessagesInPiecesAndLearnsTheCallersAddress) {
  Station& one = start(1);
  Station& two = start_calling(one, 2);
  const std::string large(5'000'000, 'x');
  two.transport->send(1, kFirstBulkType, pieces({"a", "", large, "z"}));
  two.transport->send(1, kFirstBulkType + 1, {});
  ASSERT_TRUE(eventually([&] { return one.received().size() == 2; }));
  const std::vector<Station::Received> received = one.received();
  EXPECT_TRUE(received[0].body == fmt::format("a{}z", large));
  EXPECT_EQ(received[0].from.incarnation, two.peer.incarnation);
  EXPECT_EQ(received[0].from.directory, two.peer.directory);
  EXPECT_EQ(received[1].type, kFirstBulkType + 1);
  EXPECT_EQ(received[1].body, "");
  EXPECT_TRUE(one.reaches(two));
}

TEST_F(NodeTransport, ResolvesAHostName) {
  Station& one = start(1);
  const Station& two = start(2);
  two.transport->set_address(
      1, fmt::format("localhost:{}", parse_node_address(one.peer.address).value().port));
  EXPECT_TRUE(two.reaches(one));
}

TEST_F(NodeTransport, ReachesANodeAgainAfterItsRestart) {
  Station& one = start(1, {}, net_testing::private_host(), 19200);
  const Station& two = start_calling(one, 2);
  ASSERT_TRUE(two.reaches(one));
  one.transport->stop();
  ASSERT_TRUE(two.fails_with(1, "is unreachable"));
  EXPECT_TRUE(two.reaches(start(1, {}, net_testing::private_host(), 19200)));
  EXPECT_EQ(two.transport->problems(), "");
}

TEST_F(NodeTransport, ANodeBelowWeirVersion2IsRefused) {
  const Station& one = start(1);
  const auto hello_of = [](std::int16_t level) {
    const NodeHello hello{.cluster_id = "ours",
                          .peer = {2, {}, {}, "127.0.0.1:1"},
                          .expected_id = 1,
                          .weir_level_max = level};
    return frame(node_frame::kHello, hello.encode());
  };
  const auto answer_to = [&one](const std::string& hello) -> std::string {
    const RawClient client(one.peer.address);
    client.send(hello);
    return client.receive().value();
  };
  EXPECT_THAT(answer_to(hello_of(1)),
              HasSubstr("node 2 runs a release that supports weir.version 1, but the cluster needs "
                        "2; start it with the same release as the newer nodes"));
  // Release 0.2 ends its hello before the level.
  const std::string hello = hello_of(2);
  EXPECT_THAT(answer_to(size_prefix(hello.size() - 6) + hello.substr(4, hello.size() - 6)),
              HasSubstr("node 2 runs a release that supports weir.version 0"));
  // Release 0.7, and one that is later than this.
  EXPECT_EQ(load_be<std::int16_t>(answer_to(hello).data()), node_frame::kWelcome);
  EXPECT_EQ(load_be<std::int16_t>(answer_to(hello_of(3)).data()), node_frame::kWelcome);
}

TEST_F(NodeTransport, AWrongClusterIdStopsOnlyANewNodeThatMeetsAnEstablishedOne) {
  Station& one = start(1);
  Station& stranger = start_calling(one, 2, {.cluster_id = "theirs"});
  ASSERT_TRUE(stranger.fails_with(1, R"(node 2 has cluster id "theirs", but node 1 has "ours")"));
  stranger.transport->stop();
  EXPECT_EQ(stranger.refusal(), "");

  one.transport->set_established();
  Station& veteran = start_calling(one, 2, {.cluster_id = "theirs"});
  veteran.transport->set_established();
  ASSERT_TRUE(veteran.fails_with(1, "cluster id"));
  veteran.transport->stop();
  EXPECT_EQ(veteran.refusal(), "");

  Station& newcomer = start_calling(one, 2, {.cluster_id = "theirs"});
  ASSERT_TRUE(newcomer.fails_with(1, "cluster id"));
  newcomer.transport->stop();
  EXPECT_THAT(newcomer.refusal(), HasSubstr("check --cluster-id"));
  EXPECT_TRUE(one.received().empty());
  const std::string text = warnings();
  EXPECT_NE(text.find("refused a node connection"), std::string::npos);
  EXPECT_EQ(text.find("refused a node connection"), text.rfind("refused a node connection"));
}

TEST_F(NodeTransport, RefusesACallerThatExpectsAnotherNode) {
  const Station& one = start(1);
  const Station& two = start(2);
  two.transport->set_address(3, one.peer.address);
  EXPECT_TRUE(two.fails_with(3, "has id 1, not 3"));
}

TEST_F(NodeTransport, ADuplicateOfTheReceiverStopsOnlyAfterSeveralSessionTimeouts) {
  const Station& one = start(1);
  one.transport->set_established();
  Station& duplicate = start_calling(one, 1);  // it calls the address of its own id by itself
  ASSERT_TRUE(eventually([&] { return !duplicate.transport->problems().empty(); }));
  EXPECT_EQ(duplicate.refusal(), "");
  ASSERT_TRUE(eventually([&] {
    clock.advance(kSession / 8);
    return !duplicate.refusal().empty();
  }));
  EXPECT_THAT(duplicate.refusal(), HasSubstr("node id 1 is in use"));
}

TEST_F(NodeTransport, ASuccessorIsRefusedUntilItsPredecessorFallsSilent) {
  Station& one = start(1);
  one.transport->set_established();
  const RawClient predecessor = introduce(one, 2);
  Station& successor = start_calling(one, 2);
  ASSERT_TRUE(successor.fails_with(1, "node id 2 is in use"));
  clock.advance(kSession * 3 / 4);
  EXPECT_TRUE(successor.reaches(one));
  EXPECT_EQ(successor.refusal(), "");
  expect_disconnect(predecessor);
}

TEST_F(NodeTransport, AnEstablishedNodeDisplacesAnImpostor) {
  Station& one = start(1);
  const RawClient impostor = introduce(one, 2);
  const Station& two = start_calling(one, 2);
  two.transport->set_established();
  EXPECT_TRUE(two.reaches(one));
  expect_disconnect(impostor);
}

TEST_F(NodeTransport, ClosesSilentConnections) {
  const Station& one = start(1);
  const RawClient stranger(one.peer.address);
  const RawClient node = introduce(one, 2);  // accepted after the stranger
  clock.advance(std::chrono::seconds(11));
  expect_disconnect(node);
  expect_disconnect(stranger);
}

TEST_F(NodeTransport, DisconnectsOnMalformedAndOversizedFrames) {
  Station& one = start(1);
  const NodeHello nameless{.cluster_id = "ours", .peer = {2, {}, {}, "a\nb:1"}, .expected_id = 1};
  for (const std::string& bytes :
       {size_prefix(0), size_prefix(kHandshakeBytesMax + 1), size_prefix(1) + "x",
        frame(100, pieces({"early"})), frame(node_frame::kPing, {}),
        frame(node_frame::kHello, pieces({std::string(5, '\0')})),
        frame(node_frame::kHello, nameless.encode())}) {
    const RawClient client(one.peer.address);
    client.send(bytes);
    EXPECT_EQ(client.receive(), std::nullopt);
  }
  for (const std::string& bytes :
       {size_prefix(kNodeMessageBytesMax + 3), frame(node_frame::kWelcome, {})}) {
    const RawClient client = introduce(one, 2);
    client.send(bytes);
    expect_disconnect(client);
  }
  EXPECT_TRUE(one.received().empty());
  EXPECT_TRUE(start_calling(one, 2).reaches(one));
}

TEST_F(NodeTransport, RefusesAnUnknownVersionWithTheCause) {
  const RawClient client(start(1).peer.address);
  client.send(frame(node_frame::kHello, pieces({std::string("\0\7?", 3)})));
  EXPECT_THAT(client.receive().value(), HasSubstr("version 7 is not supported"));
}

TEST_F(NodeTransport, SaslAdmitsOnlyTheNodePrincipalAndSuperUsers) {
  for (const char* user : {"node", "admin", "alice"}) {
    ASSERT_TRUE(add_user(scratch.path("users"), user, "a-secret").ok());
  }
  Station& one = start(1, with_sasl({"PLAIN", "node", "a-secret"}));
  const auto caller = [&](NodeId id, const SaslCredentials& credentials) -> Station& {
    return start_calling(one, id, with_sasl(credentials));
  };
  EXPECT_TRUE(caller(2, {"SCRAM-SHA-256", "alice", "a-secret"}).fails_with(1, "may not connect"));
  EXPECT_TRUE(
      caller(3, {"SCRAM-SHA-256", "node", "b-secret"}).fails_with(1, "authentication failed"));
  EXPECT_TRUE(start_calling(one, 4).fails_with(1, "must authenticate"));
  EXPECT_TRUE(one.received().empty());
  for (const auto& [id, credentials] : std::map<NodeId, SaslCredentials>{
           {5, {"PLAIN", "node", "a-secret"}}, {6, {"SCRAM-SHA-512", "admin", "a-secret"}}}) {
    const Station& node = caller(id, credentials);
    node.transport->send(1, 100, {});
    const NodeId expected = id;
    EXPECT_TRUE(eventually(
        [&] { return !one.received().empty() && one.received().back().from.id == expected; }));
  }
}

TEST_F(NodeTransport, TlsAdmitsOnlyTheNodesCertificateAndThoseOfSuperUsers) {
  Station& one = start(1, with_tls("node", {"node", "admin", "alice"}));
  EXPECT_TRUE(start_calling(one, 2, with_tls("alice", {"node"})).fails_with(1, "may not connect"));
  EXPECT_TRUE(start_calling(one, 3, with_tls("unknown", {"node"})).fails_with(1, "node 1"));
  EXPECT_TRUE(start_calling(one, 4, with_tls("node", {"alice"})).fails_with(1, "TLS failed"));
  EXPECT_TRUE(start_calling(one, 5).fails_with(1, "node 1"));
  EXPECT_TRUE(one.received().empty());

  const std::string large(1'000'000, 'x');
  start_calling(one, 6, with_tls("admin", {"node"})).transport->send(1, 400, pieces({"a", large}));
  ASSERT_TRUE(eventually([&] { return !one.received().empty(); }));
  EXPECT_TRUE(one.received().front().body == fmt::format("a{}", large));
  EXPECT_TRUE(start_calling(one, 7, with_tls("node", {"node"})).reaches(one));
}

TEST_F(NodeTransport, TlsVerifiesTheHostName) {
  const Station& one = start(1, with_tls("node", {"node"}), "127.0.0.2");
  EXPECT_TRUE(start_calling(one, 2, with_tls("node", {"node"})).fails_with(1, "mismatch"));
}

}  // namespace weir::log::transport_test
