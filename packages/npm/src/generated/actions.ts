// Generated from `crates/sim/src/action` by `cargo xtask docs`; do not edit.

/** A method for each action. It resolves when the action is done. Durations are milliseconds. */
export interface Actions {
  /** Creates a topic. For `partitions` and `replication`, -1 selects the broker's default. An `assignment` such as `1:2,2:3` replaces both: it lists the brokers of each partition. */
  createTopic(fields: { name: string; partitions?: number; replication?: number; assignment?: string[]; config?: Readonly<Record<string, string | number | boolean>> }): Promise<void>;
  /** Deletes a topic with its records. */
  deleteTopic(fields: { name: string }): Promise<void>;
  /** Sets the topic's configs in `config` and resets those in `reset` to their defaults. */
  alterConfigs(fields: { topic: string; config?: Readonly<Record<string, string | number | boolean>>; reset?: string[] }): Promise<void>;
  /** Like `alter-configs`, for a share group or a group with the consumer protocol. It need not exist yet. */
  configureGroup(fields: { group: string; config?: Readonly<Record<string, string | number | boolean>>; reset?: string[] }): Promise<void>;
  /** Like `alter-configs`, for the dynamic configs of one broker. Without `broker`, for the defaults of all. */
  configureBrokers(fields?: { broker?: number; config?: Readonly<Record<string, string | number | boolean>>; reset?: string[] }): Promise<void>;
  /** Adds partitions to a topic, so that it has `total` of them. */
  createPartitions(fields: { topic: string; total: number }): Promise<void>;
  /** Deletes all records before `offset`; -1 is the high watermark. */
  deleteRecords(fields: { topic: string; partition: number; offset?: number }): Promise<void>;
  /** Moves a partition to these brokers. The first one becomes the preferred leader. */
  reassign(fields: { topic: string; partition: number; replicas: number[] }): Promise<void>;
  /** Makes the preferred replica the leader. With `unclean`, gives a partition without a leader any running replica as its leader, which can lose records. */
  electLeader(fields: { topic: string; partition: number; unclean?: boolean }): Promise<void>;
  /** Sets the next offset that a group without members reads in each partition of a topic. -2 is the first offset, -1 the high watermark. */
  resetOffsets(fields: { group: string; topic: string; offset: number }): Promise<void>;
  /** Like `reset-offsets`, with an offset for each of some partitions. */
  setOffsets(fields: { group: string; topic: string; offset?: Readonly<Record<string, string | number | boolean>> }): Promise<void>;
  /** Spreads all partitions evenly over the running brokers, and the replicas of each over the racks. */
  spreadPartitions(): Promise<void>;
  /** Gives all nodes static configs, such as `listeners` and `authorizer.class.name`. It has to be at the beginning of the script of a new cluster on the page. Other hosts have an option for configs. */
  configureNodes(fields?: { config?: Readonly<Record<string, string | number | boolean>> }): Promise<void>;
  /** Creates a user with SCRAM credentials, or changes its password. PLAIN accepts the password too, unless the listener has a JAAS config with its own users. */
  addUser(fields: { name: string; password: string }): Promise<void>;
  /** Deletes a user's credentials. Its open connections and its ACLs stay. */
  removeUser(fields: { name: string }): Promise<void>;
  /** Allows a user operations on a resource, or denies them with `deny`. `*` stands for all users or all names. With `prefixed`, the ACL covers all names that begin with `name`. The cluster needs no name. */
  addAcl(fields: { user: string; operations: string[]; resource: string; name?: string; prefixed?: boolean; deny?: boolean; host?: string }): Promise<void>;
  /** Deletes the ACLs that `add-acl` has added with the same fields. */
  removeAcl(fields: { user: string; operations: string[]; resource: string; name?: string; prefixed?: boolean; deny?: boolean; host?: string }): Promise<void>;
  /** Sets a quota such as `producer_byte_rate` for a user, a client id, both, or an IP address. `*` is the default for all of them. Without a `limit`, removes the quota. */
  setQuota(fields: { quota: string; limit?: number; user?: string; client?: string; ip?: string }): Promise<void>;
  /** Adds a version to a subject of the schema registry. The format is `avro`, `protobuf` or `json`. */
  registerSchema(fields: { subject: string; schema: string; format?: string }): Promise<void>;
  /** Sets the compatibility level of a subject, such as `FULL`. */
  setCompatibility(fields: { subject: string; level: string }): Promise<void>;
  /** Kills the node's process. */
  killNode(fields: { node: number }): Promise<void>;
  /** Cuts the node's power. Its disk may lose writes that were not synced. */
  losePower(fields: { node: number }): Promise<void>;
  /** Shuts the node down cleanly. */
  stopNode(fields: { node: number }): Promise<void>;
  /** Starts a node that is down. */
  startNode(fields: { node: number }): Promise<void>;
  /** Kills the node during a later call to its store: 1 is the next one. With `power`, cuts its power instead. */
  crashInCalls(fields: { calls: number; node: number; power?: boolean }): Promise<void>;
  /** Makes every call to the node's store take this long. Like every disk fault, this replaces the previous one. */
  slowDisk(fields: { latency: number; node: number }): Promise<void>;
  /** Leaves no free space on the disk. */
  fillDisk(fields: { node: number }): Promise<void>;
  /** Fails every call to the node's store. */
  failDisk(fields: { node: number }): Promise<void>;
  /** Refuses every write to the disk. The node can still read its files. */
  lockDisk(fields: { node: number }): Promise<void>;
  /** Clears the disk fault. A slow call that has already begun still takes its time. */
  healDisk(fields: { node: number }): Promise<void>;
  /** Gives the node an empty disk. A node that runs is killed first. */
  replaceDisk(fields: { node: number }): Promise<void>;
  /** Lets the node's clock run faster or slower than the others. It drives the node's timeouts and timestamps. */
  driftClock(fields: { speed: `${number}%`; node: number }): Promise<void>;
  /** Sets or removes a broker's `broker.rack`. A running broker restarts cleanly to read it. */
  setRack(fields: { node: number; rack?: string }): Promise<void>;
  /** Sets the `HOST:PORT` that a broker tells clients, or else restores the address at which it listens. Other nodes reach the broker at both, and clients only where it listens. A running broker restarts cleanly. */
  advertise(fields: { node: number; address?: string }): Promise<void>;
  /** Begins to restart the brokers one after the other. Each stops only when all replicas are in sync, and stays down for the `downtime`. */
  rollingRestart(fields?: { downtime?: number }): Promise<void>;
  /** Divides the brokers among these racks, with a rolling restart. Without `racks`, removes the racks. If `racks` has one name for each broker, the first broker gets the first name, and so on. Names may repeat, as in `a,b,c,a,b,c`. `selector` sets or removes the `replica.selector.class` that lets consumers fetch from followers. */
  assignRacks(fields?: { racks?: string[]; selector?: boolean }): Promise<void>;
  /** Ends a rolling restart. A broker that is stopping still starts again. */
  cancelRollingRestart(): Promise<void>;
  /** Holds back all messages between two ends until the link is healed. With `oneway`, only those from the first to the second. */
  cutLink(fields: { from: number | string; to: number | string; oneway?: boolean }): Promise<void>;
  /** Ends a cut, and delivers the messages that were held back. */
  healLink(fields: { from: number | string; to: number | string }): Promise<void>;
  /** Cuts the links between one end and all other nodes. Clients can still reach an isolated node. */
  isolate(fields: { of: number | string }): Promise<void>;
  /** Heals the links between one end and all other nodes. */
  reconnect(fields: { of: number | string }): Promise<void>;
  /** Breaks the connections between two ends. Messages in flight are lost, and both sides notice. With `responses`, breaks only the connection that carries a later response from `to`: 1 is the next one. The node has then executed the request, but `from` gets no response. Without `to`, this applies to all nodes. */
  dropConnections(fields: { from: number | string; to?: number | string; responses?: number }): Promise<void>;
  /** Sets the latency of all links of a client or node, or else the default latency. Each message gets a random extra delay of up to `jitter`. */
  setLatency(fields: { latency: number; of?: number | string; jitter?: number }): Promise<void>;
  /** Moves a dedicated controller, or the simulated client with this name, even one that is added later. The zone need not have brokers. Without `zone`, restores the default: controllers and clients whose names end in 1, 2 and 3 take turns among the racks, and other clients are in the first one. */
  setZone(fields: { of: number | string; zone?: string }): Promise<void>;
  /** Sets how long a message needs `between` two zones, or else between all pairs of zones. */
  setZoneLatency(fields: { latency: number; between?: string[] }): Promise<void>;
  /** Kills the brokers, controllers and clients of a zone. Clients that are added to it wait for `start-zone`. */
  killZone(fields: { zone: string }): Promise<void>;
  /** Starts the nodes and the clients of a zone. */
  startZone(fields: { zone: string }): Promise<void>;
  /** Holds back all messages between a zone and the other zones. Within the zone, all links still work. */
  isolateZone(fields: { zone: string }): Promise<void>;
  /** Heals all links between a zone and the other zones. */
  reconnectZone(fields: { zone: string }): Promise<void>;
  /** Adds an empty broker to the first cluster, on the page and in a comparison. Without `rack`, it is in the zone with the fewest brokers. `spread-partitions` then moves replicas to it. */
  addBroker(fields?: { rack?: string }): Promise<void>;
  /** Adds a second cluster, whose brokers are at `NAME:9092`, `NAME:9093` and so on. `first` becomes the name of the existing one. Other actions then take `cluster=NAME`, and without it apply to the first cluster. */
  addCluster(fields?: { name?: string; first?: string; brokers?: number }): Promise<void>;
  /** Sets the one-way latency between the clusters, and the bytes per second in each direction. Without `bandwidth`, they have no limit. */
  setClusterLink(fields: { latency: number; bandwidth?: number }): Promise<void>;
  /** Holds back all messages between the clusters. */
  cutClusterLink(): Promise<void>;
  /** Lets the clusters reach each other again. */
  healClusterLink(): Promise<void>;
  /** Starts MirrorMaker 2 with the keys of an `mm2.properties`, or restarts it with them. */
  startMirrorMaker(fields?: { config?: Readonly<Record<string, string | number | boolean>> }): Promise<void>;
  /** Stops MirrorMaker 2. Its topics and offsets stay. */
  stopMirrorMaker(): Promise<void>;
  /** Kills the nodes and the simulated clients of a cluster. After `delay`, the clients start in the other one. */
  failOver(fields: { from: string; delay?: number }): Promise<void>;
  /** Starts all nodes of a cluster that are down. Its former clients stay where they are. */
  startCluster(fields: { name: string }): Promise<void>;
  /** Responds with an error. With `applied`, the broker has executed the request nevertheless. */
  failRequest(fields: { error: ErrorName; applied?: boolean; api?: ApiName; topic?: string; partition?: number; group?: string; client?: string; node?: number; skip?: number; chance?: `${number}%`; times?: number; name?: string }): Promise<void>;
  /** Holds a request back, and with it the later requests of its connection. */
  delayRequest(fields: { delay: number; api?: ApiName; topic?: string; partition?: number; group?: string; client?: string; node?: number; skip?: number; chance?: `${number}%`; times?: number; name?: string }): Promise<void>;
  /** Loses a request and the later ones of its connection, so that the client times out. */
  dropRequest(fields?: { api?: ApiName; topic?: string; partition?: number; group?: string; client?: string; node?: number; skip?: number; chance?: `${number}%`; times?: number; name?: string }): Promise<void>;
  /** Executes a request, but loses its response and the later requests of its connection. */
  dropResponse(fields?: { api?: ApiName; topic?: string; partition?: number; group?: string; client?: string; node?: number; skip?: number; chance?: `${number}%`; times?: number; name?: string }): Promise<void>;
  /** Breaks the connection of a request. With `applied`, the broker executes the request first. */
  closeConnection(fields?: { applied?: boolean; api?: ApiName; topic?: string; partition?: number; group?: string; client?: string; node?: number; skip?: number; chance?: `${number}%`; times?: number; name?: string }): Promise<void>;
  /** Responds to an HTTP request with a status from 400 to 599, without executing it. */
  failHttp(fields: { status: number; service: string; method?: string; path?: string; skip?: number; chance?: `${number}%`; times?: number; name?: string }): Promise<void>;
  /** Holds an HTTP request back. */
  delayHttp(fields: { delay: number; service: string; method?: string; path?: string; skip?: number; chance?: `${number}%`; times?: number; name?: string }): Promise<void>;
  /** Ends the rule with this name, or else all rules. */
  removeRule(fields?: { name?: string }): Promise<void>;
  /** Makes the coordinator start a rebalance. The members notice it with their next heartbeat. In the consumer protocol, the group gets a new epoch, and no partition moves. */
  rebalance(fields: { group: string }): Promise<void>;
  /** Limits the versions of an API that clients of this name use, as in older clients. Applies only to clients that are added later. */
  limitVersion(fields: { api: ApiName; newest: number; actor: string }): Promise<void>;
  /** Changes the rate of a producer. */
  setRate(fields: { rate: number; actor: string }): Promise<void>;
  /** Changes how many records a consumer's application processes in a second; 0 for no limit. */
  setPace(fields: { pace: number; actor: string }): Promise<void>;
  /** Makes a consumer stop fetching. It stays in its group. */
  pauseConsumer(fields: { actor: string }): Promise<void>;
  /** Makes a paused consumer fetch again. */
  resumeConsumer(fields: { actor: string }): Promise<void>;
  /** Sets the next offset that a consumer reads in a partition. */
  seek(fields: { topic: string; partition: number; offset: number; actor: string }): Promise<void>;
  /** Commits a consumer's positions. */
  commit(fields: { actor: string }): Promise<void>;
  /** Accepts, releases or rejects the record that a share consumer is working on, or renews its lock. */
  acknowledge(fields: { with: string; actor: string }): Promise<void>;
  /** Closes the client cleanly: a producer sends its buffered records, a consumer leaves its group. */
  stop(fields: { actor: string }): Promise<void>;
  /** Kills the client's process. Its connections close, but a consumer does not leave its group. With `actor=schema-registry`, the registry crashes, and the next HTTP request restarts it. */
  vanish(fields: { actor: string }): Promise<void>;
  /** Adds, restarts and stops simulated consumers, so that the group has this many `members` with the settings of `add-consumer`. With an `instance`, each new member gets its own name as its instance id. */
  setGroup(fields: { members: number; group: string; topics: string[]; pace?: number; takeover?: number; protocol?: string; remoteAssignor?: string; failPercent?: number; manual?: boolean; renew?: boolean; assignors?: string[]; reset?: string; isolation?: string; autoCommit?: number | 'off'; commit?: string; sessionTimeout?: number; instance?: string; failsOn?: string; schema?: string; onError?: string; commitEvery?: number; commitOnRevoke?: boolean; fetchMinBytes?: number; fetchMaxWait?: number; rackAware?: boolean; maxPollRecords?: number; maxPollInterval?: number; listener?: string; security?: string; user?: string; password?: string; mechanism?: string }): Promise<void>;
  /** Restarts the simulated consumers of a group one after the other, as a deployment does. Each is down for the `downtime`, and the next one stops after a `pause`, by default 5 s. */
  restartGroup(fields: { group: string; downtime?: number; pause?: number }): Promise<void>;
  /** Lets all simulated producers send `factor` times their rates for the `duration`. This replaces their bursts. */
  scaleLoad(fields: { factor: number; duration: number }): Promise<void>;
  /** Sends one record. Without a value it is a tombstone. `by` names a simulated producer. */
  send(fields: { topic: string; partition?: number; key?: string; value?: string; header?: Readonly<Record<string, string | number | boolean>>; by?: string }): Promise<void>;
  /** Sends records with any bytes. `text` has one per line, in the JSON that the page exports. */
  sendRecords(fields: { topic: string; text: string }): Promise<void>;
  /** Stops the clock. A single step still advances it to the next scheduled item. */
  pause(): Promise<void>;
  /** Starts the clock again. */
  resume(): Promise<void>;
  /** Sets how fast the clock runs, compared with real time. */
  setSpeed(fields: { speed: `${number}%` }): Promise<void>;
  /** Types a line, and presses Enter. */
  type(fields: { line: string; terminal?: number }): Promise<void>;
  /** Presses Ctrl-C. */
  interrupt(fields?: { terminal?: number }): Promise<void>;
  /** Presses Ctrl-D. */
  endInput(fields?: { terminal?: number }): Promise<void>;
  /** Closes a terminal, and ends its command. */
  closeTerminal(fields?: { terminal?: number }): Promise<void>;
  /** The page reports a line or the exit of a program that a terminal has started with `node`. */
  programOutput(fields: { process: number; line?: string; error?: boolean; status?: number }): Promise<void>;
  /** The page reports the result of a test of the editor. Only the tasks of lessons read it. */
  testResult(fields: { file: string; passed: boolean }): Promise<void>;
  /** Creates a connector, or replaces its config. Adds a worker if none is running. */
  putConnector(fields: { name: string; config?: Readonly<Record<string, string | number | boolean>> }): Promise<void>;
  /** Pauses the tasks of a connector. */
  pauseConnector(fields: { name: string }): Promise<void>;
  /** Resumes a paused or stopped connector. */
  resumeConnector(fields: { name: string }): Promise<void>;
  /** Restarts the tasks of a connector. */
  restartConnector(fields: { name: string }): Promise<void>;
  /** Deletes a connector. Its offsets stay. */
  deleteConnector(fields: { name: string }): Promise<void>;
  /** Runs statements in the model database. If one fails, none has an effect. */
  sql(fields: { text: string }): Promise<void>;
  /** Adds a line to a file of the terminals. */
  appendLine(fields: { file: string; line: string }): Promise<void>;
  /** Adds a simulated producer that sends `rate` generated records per second. With `format=avro` or `format=protobuf`, it first registers its `schema`, which by default has all generated fields. `size` fills each value with words up to that many bytes. `hot-share` of the records, by default 10%, get the `hot-key`. From `burst-at` on the cluster's clock, it sends `burst-rate` records per second for the time `burst-for`, by default 10 s. */
  addProducer(fields: { topic: string; name?: string; rate?: number; generator?: string; schema?: string; keys?: number; size?: number; limit?: number; acks?: string; idempotence?: boolean; linger?: number; batch?: number; compression?: string; requestTimeout?: number; deliveryTimeout?: number; retries?: number; inFlight?: number; buffer?: number; maxBlock?: number; format?: string; hotKey?: string; hotShare?: `${number}%`; burstRate?: number; burstAt?: number; burstFor?: number; transactionalId?: string; transactionRecords?: number; transactionAborts?: `${number}%`; transactionTimeout?: number; listener?: string; security?: string; user?: string; password?: string; mechanism?: string }): Promise<void>;
  /** Adds a simulated consumer that processes `pace` records per second. With `protocol=consumer` or `protocol=share`, the configs of its group replace some fields. With an Avro `schema`, it fails on the values that this schema cannot read. `commit` and `commit-every` replace automatic commits with manual ones, and `commit-on-revoke` adds a rebalance listener that commits. With `rack-aware`, its `client.rack` is its zone. `takeover` is how long its rebalance listener blocks for each assigned partition that the group has read before. */
  addConsumer(fields: { group: string; topics: string[]; name?: string; pace?: number; takeover?: number; protocol?: string; remoteAssignor?: string; failPercent?: number; manual?: boolean; renew?: boolean; assignors?: string[]; reset?: string; isolation?: string; autoCommit?: number | 'off'; commit?: string; sessionTimeout?: number; instance?: string; failsOn?: string; schema?: string; onError?: string; commitEvery?: number; commitOnRevoke?: boolean; fetchMinBytes?: number; fetchMaxWait?: number; rackAware?: boolean; maxPollRecords?: number; maxPollInterval?: number; listener?: string; security?: string; user?: string; password?: string; mechanism?: string }): Promise<void>;
  /** Adds a simulated client that copies records to another topic, in transactions. */
  addProcessor(fields: { group: string; from: string; to: string; name?: string; pace?: number; sessionTimeout?: number; transactionalId?: string; transactionRecords?: number; transactionAborts?: `${number}%`; transactionTimeout?: number; listener?: string; security?: string; user?: string; password?: string; mechanism?: string }): Promise<void>;
  /** Starts an instance of a Kafka Streams application. `source` has the Java statements that build its topology (docs/features/streams.md). Instances with the same `application-id` share the work; its default is the name. */
  addStreamsApp(fields: { source: string; name?: string; applicationId?: string; config?: Readonly<Record<string, string | number | boolean>>; pace?: number; restorePace?: number }): Promise<void>;
  /** Starts a distributed worker of Kafka Connect. Its REST API is at `NAME:8083`, and that of the oldest worker also at `localhost:8083`. Without configs, it gets those of the previous worker. `start-mirror-maker` adds workers with a `flow`. */
  addConnectWorker(fields?: { name?: string; flow?: string; config?: Readonly<Record<string, string | number | boolean>> }): Promise<void>;
  /** Stops the client with this name, and adds it again with these settings. */
  restartProducer(fields: { topic: string; name?: string; rate?: number; generator?: string; schema?: string; keys?: number; size?: number; limit?: number; acks?: string; idempotence?: boolean; linger?: number; batch?: number; compression?: string; requestTimeout?: number; deliveryTimeout?: number; retries?: number; inFlight?: number; buffer?: number; maxBlock?: number; format?: string; hotKey?: string; hotShare?: `${number}%`; burstRate?: number; burstAt?: number; burstFor?: number; transactionalId?: string; transactionRecords?: number; transactionAborts?: `${number}%`; transactionTimeout?: number; listener?: string; security?: string; user?: string; password?: string; mechanism?: string }): Promise<void>;
  /** Stops the client with this name, and adds it again with these settings. */
  restartConsumer(fields: { group: string; topics: string[]; name?: string; pace?: number; takeover?: number; protocol?: string; remoteAssignor?: string; failPercent?: number; manual?: boolean; renew?: boolean; assignors?: string[]; reset?: string; isolation?: string; autoCommit?: number | 'off'; commit?: string; sessionTimeout?: number; instance?: string; failsOn?: string; schema?: string; onError?: string; commitEvery?: number; commitOnRevoke?: boolean; fetchMinBytes?: number; fetchMaxWait?: number; rackAware?: boolean; maxPollRecords?: number; maxPollInterval?: number; listener?: string; security?: string; user?: string; password?: string; mechanism?: string }): Promise<void>;
  /** Stops the client with this name, and adds it again with these settings. */
  restartProcessor(fields: { group: string; from: string; to: string; name?: string; pace?: number; sessionTimeout?: number; transactionalId?: string; transactionRecords?: number; transactionAborts?: `${number}%`; transactionTimeout?: number; listener?: string; security?: string; user?: string; password?: string; mechanism?: string }): Promise<void>;
  /** Stops the client with this name, and adds it again with these settings. */
  restartStreamsApp(fields: { source: string; name?: string; applicationId?: string; config?: Readonly<Record<string, string | number | boolean>>; pace?: number; restorePace?: number }): Promise<void>;
  /** Stops the client with this name, and adds it again with these settings. */
  restartConnectWorker(fields?: { name?: string; flow?: string; config?: Readonly<Record<string, string | number | boolean>> }): Promise<void>;
}

/** @internal */
export const ACTIONS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  createTopic: { name: 'text', partitions: 'number', replication: 'number', assignment: 'text list', config: 'map' },
  deleteTopic: { name: 'text' },
  alterConfigs: { topic: 'text', config: 'map', reset: 'text list' },
  configureGroup: { group: 'text', config: 'map', reset: 'text list' },
  configureBrokers: { broker: 'number', config: 'map', reset: 'text list' },
  createPartitions: { topic: 'text', total: 'number' },
  deleteRecords: { topic: 'text', partition: 'number', offset: 'number' },
  reassign: { topic: 'text', partition: 'number', replicas: 'number list' },
  electLeader: { topic: 'text', partition: 'number', unclean: 'boolean' },
  resetOffsets: { group: 'text', topic: 'text', offset: 'number' },
  setOffsets: { group: 'text', topic: 'text', offset: 'map' },
  spreadPartitions: {  },
  configureNodes: { config: 'map' },
  addUser: { name: 'text', password: 'text' },
  removeUser: { name: 'text' },
  addAcl: { user: 'text', operations: 'text list', resource: 'text', name: 'text', prefixed: 'boolean', deny: 'boolean', host: 'text' },
  removeAcl: { user: 'text', operations: 'text list', resource: 'text', name: 'text', prefixed: 'boolean', deny: 'boolean', host: 'text' },
  setQuota: { quota: 'text', limit: 'number', user: 'text', client: 'text', ip: 'text' },
  registerSchema: { subject: 'text', schema: 'text', format: 'text' },
  setCompatibility: { subject: 'text', level: 'text' },
  killNode: { node: 'number' },
  losePower: { node: 'number' },
  stopNode: { node: 'number' },
  startNode: { node: 'number' },
  crashInCalls: { calls: 'number', node: 'number', power: 'boolean' },
  slowDisk: { latency: 'duration', node: 'number' },
  fillDisk: { node: 'number' },
  failDisk: { node: 'number' },
  lockDisk: { node: 'number' },
  healDisk: { node: 'number' },
  replaceDisk: { node: 'number' },
  driftClock: { speed: 'percent', node: 'number' },
  setRack: { node: 'number', rack: 'text' },
  advertise: { node: 'number', address: 'text' },
  rollingRestart: { downtime: 'duration' },
  assignRacks: { racks: 'text list', selector: 'boolean' },
  cancelRollingRestart: {  },
  cutLink: { from: 'node or client', to: 'node or client', oneway: 'boolean' },
  healLink: { from: 'node or client', to: 'node or client' },
  isolate: { of: 'node or client' },
  reconnect: { of: 'node or client' },
  dropConnections: { from: 'node or client', to: 'node or client', responses: 'number' },
  setLatency: { latency: 'duration', of: 'node or client', jitter: 'duration' },
  setZone: { of: 'node or client', zone: 'text' },
  setZoneLatency: { latency: 'duration', between: 'text list' },
  killZone: { zone: 'text' },
  startZone: { zone: 'text' },
  isolateZone: { zone: 'text' },
  reconnectZone: { zone: 'text' },
  addBroker: { rack: 'text' },
  addCluster: { name: 'text', first: 'text', brokers: 'number' },
  setClusterLink: { latency: 'duration', bandwidth: 'number' },
  cutClusterLink: {  },
  healClusterLink: {  },
  startMirrorMaker: { config: 'map' },
  stopMirrorMaker: {  },
  failOver: { from: 'text', delay: 'duration' },
  startCluster: { name: 'text' },
  failRequest: { error: 'error', applied: 'boolean', api: 'api', topic: 'text', partition: 'number', group: 'text', client: 'text', node: 'number', skip: 'number', chance: 'percent', times: 'count', name: 'text' },
  delayRequest: { delay: 'duration', api: 'api', topic: 'text', partition: 'number', group: 'text', client: 'text', node: 'number', skip: 'number', chance: 'percent', times: 'count', name: 'text' },
  dropRequest: { api: 'api', topic: 'text', partition: 'number', group: 'text', client: 'text', node: 'number', skip: 'number', chance: 'percent', times: 'count', name: 'text' },
  dropResponse: { api: 'api', topic: 'text', partition: 'number', group: 'text', client: 'text', node: 'number', skip: 'number', chance: 'percent', times: 'count', name: 'text' },
  closeConnection: { applied: 'boolean', api: 'api', topic: 'text', partition: 'number', group: 'text', client: 'text', node: 'number', skip: 'number', chance: 'percent', times: 'count', name: 'text' },
  failHttp: { status: 'number', service: 'text', method: 'text', path: 'text', skip: 'number', chance: 'percent', times: 'count', name: 'text' },
  delayHttp: { delay: 'duration', service: 'text', method: 'text', path: 'text', skip: 'number', chance: 'percent', times: 'count', name: 'text' },
  removeRule: { name: 'text' },
  rebalance: { group: 'text' },
  limitVersion: { api: 'api', newest: 'number', actor: 'text' },
  setRate: { rate: 'number', actor: 'text' },
  setPace: { pace: 'number', actor: 'text' },
  pauseConsumer: { actor: 'text' },
  resumeConsumer: { actor: 'text' },
  seek: { topic: 'text', partition: 'number', offset: 'number', actor: 'text' },
  commit: { actor: 'text' },
  acknowledge: { with: 'text', actor: 'text' },
  stop: { actor: 'text' },
  vanish: { actor: 'text' },
  setGroup: { members: 'number', group: 'text', topics: 'text list', pace: 'number', takeover: 'duration', protocol: 'text', remoteAssignor: 'text', failPercent: 'number', manual: 'boolean', renew: 'boolean', assignors: 'text list', reset: 'text', isolation: 'text', autoCommit: 'interval', commit: 'text', sessionTimeout: 'duration', instance: 'text', failsOn: 'text', schema: 'text', onError: 'text', commitEvery: 'duration', commitOnRevoke: 'boolean', fetchMinBytes: 'number', fetchMaxWait: 'duration', rackAware: 'boolean', maxPollRecords: 'number', maxPollInterval: 'duration', listener: 'text', security: 'text', user: 'text', password: 'text', mechanism: 'text' },
  restartGroup: { group: 'text', downtime: 'duration', pause: 'duration' },
  scaleLoad: { factor: 'number', duration: 'duration' },
  send: { topic: 'text', partition: 'number', key: 'text', value: 'text', header: 'map', by: 'text' },
  sendRecords: { topic: 'text', text: 'text' },
  pause: {  },
  resume: {  },
  setSpeed: { speed: 'percent' },
  type: { line: 'text', terminal: 'number' },
  interrupt: { terminal: 'number' },
  endInput: { terminal: 'number' },
  closeTerminal: { terminal: 'number' },
  programOutput: { process: 'number', line: 'text', error: 'boolean', status: 'number' },
  testResult: { file: 'text', passed: 'boolean' },
  putConnector: { name: 'text', config: 'map' },
  pauseConnector: { name: 'text' },
  resumeConnector: { name: 'text' },
  restartConnector: { name: 'text' },
  deleteConnector: { name: 'text' },
  sql: { text: 'text' },
  appendLine: { file: 'text', line: 'text' },
  addProducer: { topic: 'text', name: 'text', rate: 'number', generator: 'text', schema: 'text', keys: 'number', size: 'number', limit: 'number', acks: 'text', idempotence: 'boolean', linger: 'duration', batch: 'number', compression: 'text', requestTimeout: 'duration', deliveryTimeout: 'duration', retries: 'number', inFlight: 'number', buffer: 'number', maxBlock: 'duration', format: 'text', hotKey: 'text', hotShare: 'percent', burstRate: 'number', burstAt: 'duration', burstFor: 'duration', transactionalId: 'text', transactionRecords: 'number', transactionAborts: 'percent', transactionTimeout: 'duration', listener: 'text', security: 'text', user: 'text', password: 'text', mechanism: 'text' },
  addConsumer: { group: 'text', topics: 'text list', name: 'text', pace: 'number', takeover: 'duration', protocol: 'text', remoteAssignor: 'text', failPercent: 'number', manual: 'boolean', renew: 'boolean', assignors: 'text list', reset: 'text', isolation: 'text', autoCommit: 'interval', commit: 'text', sessionTimeout: 'duration', instance: 'text', failsOn: 'text', schema: 'text', onError: 'text', commitEvery: 'duration', commitOnRevoke: 'boolean', fetchMinBytes: 'number', fetchMaxWait: 'duration', rackAware: 'boolean', maxPollRecords: 'number', maxPollInterval: 'duration', listener: 'text', security: 'text', user: 'text', password: 'text', mechanism: 'text' },
  addProcessor: { group: 'text', from: 'text', to: 'text', name: 'text', pace: 'number', sessionTimeout: 'duration', transactionalId: 'text', transactionRecords: 'number', transactionAborts: 'percent', transactionTimeout: 'duration', listener: 'text', security: 'text', user: 'text', password: 'text', mechanism: 'text' },
  addStreamsApp: { source: 'text', name: 'text', applicationId: 'text', config: 'map', pace: 'number', restorePace: 'number' },
  addConnectWorker: { name: 'text', flow: 'text', config: 'map' },
  restartProducer: { topic: 'text', name: 'text', rate: 'number', generator: 'text', schema: 'text', keys: 'number', size: 'number', limit: 'number', acks: 'text', idempotence: 'boolean', linger: 'duration', batch: 'number', compression: 'text', requestTimeout: 'duration', deliveryTimeout: 'duration', retries: 'number', inFlight: 'number', buffer: 'number', maxBlock: 'duration', format: 'text', hotKey: 'text', hotShare: 'percent', burstRate: 'number', burstAt: 'duration', burstFor: 'duration', transactionalId: 'text', transactionRecords: 'number', transactionAborts: 'percent', transactionTimeout: 'duration', listener: 'text', security: 'text', user: 'text', password: 'text', mechanism: 'text' },
  restartConsumer: { group: 'text', topics: 'text list', name: 'text', pace: 'number', takeover: 'duration', protocol: 'text', remoteAssignor: 'text', failPercent: 'number', manual: 'boolean', renew: 'boolean', assignors: 'text list', reset: 'text', isolation: 'text', autoCommit: 'interval', commit: 'text', sessionTimeout: 'duration', instance: 'text', failsOn: 'text', schema: 'text', onError: 'text', commitEvery: 'duration', commitOnRevoke: 'boolean', fetchMinBytes: 'number', fetchMaxWait: 'duration', rackAware: 'boolean', maxPollRecords: 'number', maxPollInterval: 'duration', listener: 'text', security: 'text', user: 'text', password: 'text', mechanism: 'text' },
  restartProcessor: { group: 'text', from: 'text', to: 'text', name: 'text', pace: 'number', sessionTimeout: 'duration', transactionalId: 'text', transactionRecords: 'number', transactionAborts: 'percent', transactionTimeout: 'duration', listener: 'text', security: 'text', user: 'text', password: 'text', mechanism: 'text' },
  restartStreamsApp: { source: 'text', name: 'text', applicationId: 'text', config: 'map', pace: 'number', restorePace: 'number' },
  restartConnectWorker: { name: 'text', flow: 'text', config: 'map' },
};

export const API_NAMES = [
  'Produce', 'Fetch', 'ListOffsets', 'Metadata',
  'LeaderAndIsr', 'StopReplica', 'UpdateMetadata', 'ControlledShutdown',
  'OffsetCommit', 'OffsetFetch', 'FindCoordinator', 'JoinGroup',
  'Heartbeat', 'LeaveGroup', 'SyncGroup', 'DescribeGroups',
  'ListGroups', 'SaslHandshake', 'ApiVersions', 'CreateTopics',
  'DeleteTopics', 'DeleteRecords', 'InitProducerId', 'OffsetForLeaderEpoch',
  'AddPartitionsToTxn', 'AddOffsetsToTxn', 'EndTxn', 'WriteTxnMarkers',
  'TxnOffsetCommit', 'DescribeAcls', 'CreateAcls', 'DeleteAcls',
  'DescribeConfigs', 'AlterConfigs', 'AlterReplicaLogDirs', 'DescribeLogDirs',
  'SaslAuthenticate', 'CreatePartitions', 'CreateDelegationToken', 'RenewDelegationToken',
  'ExpireDelegationToken', 'DescribeDelegationToken', 'DeleteGroups', 'ElectLeaders',
  'IncrementalAlterConfigs', 'AlterPartitionReassignments', 'ListPartitionReassignments', 'OffsetDelete',
  'DescribeClientQuotas', 'AlterClientQuotas', 'DescribeUserScramCredentials', 'AlterUserScramCredentials',
  'Vote', 'BeginQuorumEpoch', 'EndQuorumEpoch', 'DescribeQuorum',
  'AlterPartition', 'UpdateFeatures', 'Envelope', 'FetchSnapshot',
  'DescribeCluster', 'DescribeProducers', 'BrokerRegistration', 'BrokerHeartbeat',
  'UnregisterBroker', 'DescribeTransactions', 'ListTransactions', 'AllocateProducerIds',
  'ConsumerGroupHeartbeat', 'ConsumerGroupDescribe', 'ControllerRegistration', 'GetTelemetrySubscriptions',
  'PushTelemetry', 'AssignReplicasToDirs', 'ListConfigResources', 'DescribeTopicPartitions',
  'ShareGroupHeartbeat', 'ShareGroupDescribe', 'ShareFetch', 'ShareAcknowledge',
  'AddRaftVoter', 'RemoveRaftVoter', 'UpdateRaftVoter', 'InitializeShareGroupState',
  'ReadShareGroupState', 'WriteShareGroupState', 'DeleteShareGroupState', 'ReadShareGroupStateSummary',
  'StreamsGroupHeartbeat', 'StreamsGroupDescribe', 'DescribeShareGroupOffsets', 'AlterShareGroupOffsets',
  'DeleteShareGroupOffsets', 'StreamsGroupTopologyDescriptionUpdate', 'UnregisterController',
] as const;
export type ApiName = (typeof API_NAMES)[number];

export const ERROR_NAMES = [
  'UNKNOWN_SERVER_ERROR', 'OFFSET_OUT_OF_RANGE', 'CORRUPT_MESSAGE', 'UNKNOWN_TOPIC_OR_PARTITION',
  'INVALID_FETCH_SIZE', 'LEADER_NOT_AVAILABLE', 'NOT_LEADER_OR_FOLLOWER', 'REQUEST_TIMED_OUT',
  'BROKER_NOT_AVAILABLE', 'REPLICA_NOT_AVAILABLE', 'MESSAGE_TOO_LARGE', 'STALE_CONTROLLER_EPOCH',
  'OFFSET_METADATA_TOO_LARGE', 'NETWORK_EXCEPTION', 'COORDINATOR_LOAD_IN_PROGRESS', 'COORDINATOR_NOT_AVAILABLE',
  'NOT_COORDINATOR', 'INVALID_TOPIC_EXCEPTION', 'RECORD_LIST_TOO_LARGE', 'NOT_ENOUGH_REPLICAS',
  'NOT_ENOUGH_REPLICAS_AFTER_APPEND', 'INVALID_REQUIRED_ACKS', 'ILLEGAL_GENERATION', 'INCONSISTENT_GROUP_PROTOCOL',
  'INVALID_GROUP_ID', 'UNKNOWN_MEMBER_ID', 'INVALID_SESSION_TIMEOUT', 'REBALANCE_IN_PROGRESS',
  'INVALID_COMMIT_OFFSET_SIZE', 'TOPIC_AUTHORIZATION_FAILED', 'GROUP_AUTHORIZATION_FAILED', 'CLUSTER_AUTHORIZATION_FAILED',
  'INVALID_TIMESTAMP', 'UNSUPPORTED_SASL_MECHANISM', 'ILLEGAL_SASL_STATE', 'UNSUPPORTED_VERSION',
  'TOPIC_ALREADY_EXISTS', 'INVALID_PARTITIONS', 'INVALID_REPLICATION_FACTOR', 'INVALID_REPLICA_ASSIGNMENT',
  'INVALID_CONFIG', 'NOT_CONTROLLER', 'INVALID_REQUEST', 'UNSUPPORTED_FOR_MESSAGE_FORMAT',
  'POLICY_VIOLATION', 'OUT_OF_ORDER_SEQUENCE_NUMBER', 'DUPLICATE_SEQUENCE_NUMBER', 'INVALID_PRODUCER_EPOCH',
  'INVALID_TXN_STATE', 'INVALID_PRODUCER_ID_MAPPING', 'INVALID_TRANSACTION_TIMEOUT', 'CONCURRENT_TRANSACTIONS',
  'TRANSACTION_COORDINATOR_FENCED', 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED', 'SECURITY_DISABLED', 'OPERATION_NOT_ATTEMPTED',
  'KAFKA_STORAGE_ERROR', 'LOG_DIR_NOT_FOUND', 'SASL_AUTHENTICATION_FAILED', 'UNKNOWN_PRODUCER_ID',
  'REASSIGNMENT_IN_PROGRESS', 'DELEGATION_TOKEN_AUTH_DISABLED', 'DELEGATION_TOKEN_NOT_FOUND', 'DELEGATION_TOKEN_OWNER_MISMATCH',
  'DELEGATION_TOKEN_REQUEST_NOT_ALLOWED', 'DELEGATION_TOKEN_AUTHORIZATION_FAILED', 'DELEGATION_TOKEN_EXPIRED', 'INVALID_PRINCIPAL_TYPE',
  'NON_EMPTY_GROUP', 'GROUP_ID_NOT_FOUND', 'FETCH_SESSION_ID_NOT_FOUND', 'INVALID_FETCH_SESSION_EPOCH',
  'LISTENER_NOT_FOUND', 'TOPIC_DELETION_DISABLED', 'FENCED_LEADER_EPOCH', 'UNKNOWN_LEADER_EPOCH',
  'UNSUPPORTED_COMPRESSION_TYPE', 'STALE_BROKER_EPOCH', 'OFFSET_NOT_AVAILABLE', 'MEMBER_ID_REQUIRED',
  'PREFERRED_LEADER_NOT_AVAILABLE', 'GROUP_MAX_SIZE_REACHED', 'FENCED_INSTANCE_ID', 'ELIGIBLE_LEADERS_NOT_AVAILABLE',
  'ELECTION_NOT_NEEDED', 'NO_REASSIGNMENT_IN_PROGRESS', 'GROUP_SUBSCRIBED_TO_TOPIC', 'INVALID_RECORD',
  'UNSTABLE_OFFSET_COMMIT', 'THROTTLING_QUOTA_EXCEEDED', 'PRODUCER_FENCED', 'RESOURCE_NOT_FOUND',
  'DUPLICATE_RESOURCE', 'UNACCEPTABLE_CREDENTIAL', 'INCONSISTENT_VOTER_SET', 'INVALID_UPDATE_VERSION',
  'FEATURE_UPDATE_FAILED', 'PRINCIPAL_DESERIALIZATION_FAILURE', 'SNAPSHOT_NOT_FOUND', 'POSITION_OUT_OF_RANGE',
  'UNKNOWN_TOPIC_ID', 'DUPLICATE_BROKER_REGISTRATION', 'BROKER_ID_NOT_REGISTERED', 'INCONSISTENT_TOPIC_ID',
  'INCONSISTENT_CLUSTER_ID', 'TRANSACTIONAL_ID_NOT_FOUND', 'FETCH_SESSION_TOPIC_ID_ERROR', 'INELIGIBLE_REPLICA',
  'NEW_LEADER_ELECTED', 'OFFSET_MOVED_TO_TIERED_STORAGE', 'FENCED_MEMBER_EPOCH', 'UNRELEASED_INSTANCE_ID',
  'UNSUPPORTED_ASSIGNOR', 'STALE_MEMBER_EPOCH', 'MISMATCHED_ENDPOINT_TYPE', 'UNSUPPORTED_ENDPOINT_TYPE',
  'UNKNOWN_CONTROLLER_ID', 'UNKNOWN_SUBSCRIPTION_ID', 'TELEMETRY_TOO_LARGE', 'INVALID_REGISTRATION',
  'TRANSACTION_ABORTABLE', 'INVALID_RECORD_STATE', 'SHARE_SESSION_NOT_FOUND', 'INVALID_SHARE_SESSION_EPOCH',
  'FENCED_STATE_EPOCH', 'INVALID_VOTER_KEY', 'DUPLICATE_VOTER', 'VOTER_NOT_FOUND',
  'INVALID_REGULAR_EXPRESSION', 'REBOOTSTRAP_REQUIRED', 'STREAMS_INVALID_TOPOLOGY', 'STREAMS_INVALID_TOPOLOGY_EPOCH',
  'STREAMS_TOPOLOGY_FENCED', 'SHARE_SESSION_LIMIT_REACHED',
] as const;
export type ErrorName = (typeof ERROR_NAMES)[number];
