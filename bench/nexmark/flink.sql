-- The queries in Flink SQL. Each job starts with these declarations; ${input} is the folder of the events.
CREATE TABLE person (
  id BIGINT, name STRING, email_address STRING, credit_card STRING, city STRING, state STRING, date_time BIGINT,
  extra STRING
) WITH ('connector' = 'filesystem', 'format' = 'json', 'path' = '${input}/person.jsonl');

CREATE TABLE auction (
  id BIGINT, item_name STRING, description STRING, initial_bid BIGINT, reserve BIGINT, date_time BIGINT,
  expires BIGINT, seller BIGINT, category BIGINT, extra STRING
) WITH ('connector' = 'filesystem', 'format' = 'json', 'path' = '${input}/auction.jsonl');

CREATE TABLE bid (
  auction BIGINT, bidder BIGINT, price BIGINT, channel STRING, url STRING, date_time BIGINT, extra STRING
) WITH ('connector' = 'filesystem', 'format' = 'json', 'path' = '${input}/bid.jsonl');

-- Only the queries that need watermarks pay for them.
CREATE TABLE timed_person (ts AS TO_TIMESTAMP_LTZ(date_time, 3), WATERMARK FOR ts AS ts - INTERVAL '4' SECOND)
LIKE person;
CREATE TABLE timed_auction (ts AS TO_TIMESTAMP_LTZ(date_time, 3), WATERMARK FOR ts AS ts - INTERVAL '4' SECOND)
LIKE auction;
CREATE TABLE timed_bid (ts AS TO_TIMESTAMP_LTZ(date_time, 3), WATERMARK FOR ts AS ts - INTERVAL '4' SECOND)
LIKE bid;

-- A source that stays open, because the end of the input does not close processing-time windows.
CREATE TABLE endless_bid (arrival AS PROCTIME()) WITH ('source.monitor-interval' = '1 h') LIKE bid;

CREATE VIEW sale AS
SELECT id, seller, category, expires, MAX(price) AS price
FROM auction a JOIN bid b ON id = b.auction AND b.date_time BETWEEN a.date_time AND expires
GROUP BY id, seller, category, expires;

CREATE VIEW ranked_bid AS
SELECT *, date_time / 86400000 AS days, CASE WHEN price < 10000 THEN 1 WHEN price < 1000000 THEN 2 ELSE 3 END AS `rank`
FROM bid;

-- q0
SELECT auction, bidder, price, date_time, extra FROM bid;

-- q1
SELECT auction, bidder, price * 908 / 1e3 AS price, date_time, extra FROM bid;

-- q2
SELECT auction, price FROM bid WHERE auction % 123 = 0;

-- q3
SELECT name, city, state, a.id FROM auction a JOIN person p ON p.id = seller
WHERE category = 10 AND state IN ('CA', 'ID', 'OR');

-- q4
SELECT category, AVG(price) AS average FROM sale GROUP BY category;

-- q5
WITH counted AS (
  SELECT auction, COUNT(*) AS bids, window_start, window_end
  FROM HOP(TABLE timed_bid, DESCRIPTOR(ts), INTERVAL '2' SECOND, INTERVAL '10' SECOND)
  GROUP BY auction, window_start, window_end)
SELECT auction, bids, millis(c.window_start) AS window_start
FROM counted c
JOIN (SELECT MAX(bids) AS most, window_start, window_end FROM counted GROUP BY window_start, window_end) m
ON c.window_start = m.window_start AND c.window_end = m.window_end AND bids = most;

-- q6
SELECT seller, AVG(price) AS average
FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY seller ORDER BY expires DESC, id DESC) AS age FROM sale)
WHERE age <= 10 GROUP BY seller;

-- q7
SELECT auction, bidder, price, date_time, extra FROM (
  SELECT *, ROW_NUMBER() OVER (PARTITION BY window_start, window_end ORDER BY price DESC) AS place
  FROM TUMBLE(TABLE timed_bid, DESCRIPTOR(ts), INTERVAL '10' SECOND))
WHERE place <= 1;

-- q8
WITH joined AS (
       SELECT id, name, window_start, window_end FROM TUMBLE(TABLE timed_person, DESCRIPTOR(ts), INTERVAL '10' SECOND)),
     sold AS (
       SELECT seller, window_start, window_end FROM TUMBLE(TABLE timed_auction, DESCRIPTOR(ts), INTERVAL '10' SECOND)
       GROUP BY seller, window_start, window_end)
SELECT id, name, millis(j.window_start) AS window_start
FROM joined j JOIN sold s ON id = seller AND j.window_start = s.window_start AND j.window_end = s.window_end;

-- q9
SELECT id, item_name, description, initial_bid, reserve, date_time, expires, seller, category, extra,
       auction, bidder, price, bid_date_time, bid_extra
FROM (
  SELECT a.*, b.auction, bidder, price, b.date_time AS bid_date_time, b.extra AS bid_extra,
         ROW_NUMBER() OVER (PARTITION BY id ORDER BY price DESC, b.date_time) AS place
  FROM auction a JOIN bid b ON id = b.auction AND b.date_time BETWEEN a.date_time AND expires)
WHERE place <= 1;

-- q10
SELECT auction, bidder, price, date_time, extra, DATE_FORMAT(TO_TIMESTAMP_LTZ(date_time, 3), 'yyyy-MM-dd') AS `day`,
       DATE_FORMAT(TO_TIMESTAMP_LTZ(date_time, 3), 'HH:mm') AS `minute`
FROM bid;

-- q11
SELECT bidder, COUNT(*) AS bids, millis(SESSION_START(ts, INTERVAL '10' SECOND)) AS window_start,
       millis(SESSION_END(ts, INTERVAL '10' SECOND)) AS window_end
FROM timed_bid GROUP BY bidder, SESSION(ts, INTERVAL '10' SECOND);

-- q12
SELECT bidder, COUNT(*) AS bids, millis(window_start) AS window_start, millis(window_end) AS window_end
FROM TUMBLE(TABLE endless_bid, DESCRIPTOR(arrival), INTERVAL '10' SECOND) GROUP BY bidder, window_start, window_end;

-- q13
SELECT auction, bidder, price, date_time, side_input(auction % 10000) AS `value` FROM bid;

-- q14
SELECT auction, bidder, euros AS price,
       CASE WHEN hours BETWEEN 8 AND 18 THEN 'dayTime' WHEN hours IN (7, 19) THEN 'otherTime' ELSE 'nightTime' END
         AS time_of_day,
       date_time, extra, count_c(extra) AS c_count
FROM (SELECT *, price * 908 / 1e3 AS euros, date_time / 3600000 % 24 AS hours FROM bid)
WHERE euros > 1000000 AND euros < 50000000;

-- q15
SELECT DATE_FORMAT(TO_TIMESTAMP_LTZ(days * 86400000, 3), 'yyyy-MM-dd') AS `day`,
       COUNT(*) AS total_bids,
       COUNT(*) FILTER (WHERE `rank` = 1) AS rank1_bids,
       COUNT(*) FILTER (WHERE `rank` = 2) AS rank2_bids,
       COUNT(*) FILTER (WHERE `rank` = 3) AS rank3_bids,
       COUNT(DISTINCT bidder) AS total_bidders,
       COUNT(DISTINCT bidder) FILTER (WHERE `rank` = 1) AS rank1_bidders,
       COUNT(DISTINCT bidder) FILTER (WHERE `rank` = 2) AS rank2_bidders,
       COUNT(DISTINCT bidder) FILTER (WHERE `rank` = 3) AS rank3_bidders,
       COUNT(DISTINCT auction) AS total_auctions,
       COUNT(DISTINCT auction) FILTER (WHERE `rank` = 1) AS rank1_auctions,
       COUNT(DISTINCT auction) FILTER (WHERE `rank` = 2) AS rank2_auctions,
       COUNT(DISTINCT auction) FILTER (WHERE `rank` = 3) AS rank3_auctions
FROM ranked_bid GROUP BY days;

-- q16
SELECT channel, DATE_FORMAT(TO_TIMESTAMP_LTZ(days * 86400000, 3), 'yyyy-MM-dd') AS `day`,
       DATE_FORMAT(TO_TIMESTAMP_LTZ(MAX(date_time), 3), 'HH:mm') AS `minute`,
       COUNT(*) AS total_bids,
       COUNT(*) FILTER (WHERE `rank` = 1) AS rank1_bids,
       COUNT(*) FILTER (WHERE `rank` = 2) AS rank2_bids,
       COUNT(*) FILTER (WHERE `rank` = 3) AS rank3_bids,
       COUNT(DISTINCT bidder) AS total_bidders,
       COUNT(DISTINCT bidder) FILTER (WHERE `rank` = 1) AS rank1_bidders,
       COUNT(DISTINCT bidder) FILTER (WHERE `rank` = 2) AS rank2_bidders,
       COUNT(DISTINCT bidder) FILTER (WHERE `rank` = 3) AS rank3_bidders,
       COUNT(DISTINCT auction) AS total_auctions,
       COUNT(DISTINCT auction) FILTER (WHERE `rank` = 1) AS rank1_auctions,
       COUNT(DISTINCT auction) FILTER (WHERE `rank` = 2) AS rank2_auctions,
       COUNT(DISTINCT auction) FILTER (WHERE `rank` = 3) AS rank3_auctions
FROM ranked_bid GROUP BY channel, days;

-- q17
SELECT auction, DATE_FORMAT(TO_TIMESTAMP_LTZ(days * 86400000, 3), 'yyyy-MM-dd') AS `day`, COUNT(*) AS total_bids,
       COUNT(*) FILTER (WHERE `rank` = 1) AS rank1_bids, COUNT(*) FILTER (WHERE `rank` = 2) AS rank2_bids,
       COUNT(*) FILTER (WHERE `rank` = 3) AS rank3_bids,
       MIN(price) AS min_price, MAX(price) AS max_price, AVG(price) AS avg_price, SUM(price) AS sum_price
FROM ranked_bid GROUP BY auction, days;

-- q18
SELECT auction, bidder, price, channel, url, date_time, extra
FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY bidder, auction ORDER BY ts DESC) AS place FROM timed_bid)
WHERE place <= 1;

-- q19
SELECT * FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY auction ORDER BY price DESC, date_time) AS place FROM bid)
WHERE place <= 10;

-- q20
SELECT b.auction, bidder, price, channel, url, b.date_time AS bid_date_time, b.extra AS bid_extra, a.*
FROM bid b JOIN auction a ON id = b.auction WHERE category = 10;

-- q21
SELECT * FROM (
  SELECT auction, bidder, price, channel,
         CASE LOWER(channel) WHEN 'apple' THEN '0' WHEN 'google' THEN '1' WHEN 'facebook' THEN '2' WHEN 'baidu' THEN '3'
           ELSE url_parameter(url, 'channel_id=') END AS channel_id
  FROM bid)
WHERE channel_id IS NOT NULL;

-- q22
SELECT auction, bidder, price, channel,
       SPLIT_INDEX(url, '/', 3) AS dir1, SPLIT_INDEX(url, '/', 4) AS dir2, SPLIT_INDEX(url, '/', 5) AS dir3
FROM bid;

-- counts
SELECT auction, COUNT(*) AS bids, millis(window_start) AS window_start
FROM TUMBLE(TABLE timed_bid, DESCRIPTOR(ts), INTERVAL '10' SECOND) GROUP BY auction, window_start, window_end;

-- count
CREATE TEMPORARY TABLE visits (id STRING)
WITH ('connector' = 'filesystem', 'format' = 'json', 'path' = '${input}/visits.jsonl');
SELECT id, COUNT(*) AS visits FROM visits GROUP BY id;

-- join
CREATE TEMPORARY TABLE customers (id STRING, text STRING, PRIMARY KEY (id) NOT ENFORCED)
WITH ('connector' = 'filesystem', 'format' = 'json', 'path' = '${input}/customers.jsonl');
CREATE TEMPORARY TABLE orders (id STRING, text STRING)
WITH ('connector' = 'filesystem', 'format' = 'json', 'path' = '${input}/orders.jsonl');
SELECT o.id, SUBSTRING(c.text, 1, 8) || o.text AS text FROM orders o JOIN customers c ON o.id = c.id;
