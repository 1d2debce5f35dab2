/**
 * A part of `synod` that loads faster: durable actors, without the other services, the simulator and the checker.
 *
 * @since 0.4.0
 */

/** @since 0.4.0 */
export * as Actor from "./actor/Actor.js"
/** @since 0.4.0 */
export * as Supervision from "./actor/Supervision.js"
/** @since 0.4.0 */
export * as Network from "./network/Network.js"
/** @since 0.4.0 */
export * as ActorAdmin from "./durable/actors/ActorAdmin.js"
/** @since 0.4.0 */
export * as ActorArchive from "./durable/actors/ActorArchive.js"
/** @since 0.4.0 */
export * as ActorChange from "./durable/actors/ActorChange.js"
/** @since 0.4.0 */
export * as ActorNode from "./durable/actors/ActorNode.js"
/** @since 0.4.0 */
export * as ActorStore from "./durable/actors/ActorStore.js"
/** @since 0.4.0 */
export * as DurableActor from "./durable/actors/DurableActor.js"
/** @since 0.4.0 */
export * as DurableActors from "./durable/actors/DurableActors.js"
/** @since 0.8.0 */
export * as Task from "./durable/tasks/Task.js"
/** @since 0.4.0 */
export * as Raft from "./services/consensus/Raft.js"
/** @since 0.4.0 */
export * as Storage from "./storage/Storage.js"
