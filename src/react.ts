/**
 * React hooks for the views and the presence of durable actors. It needs the optional package `react`.
 *
 * @since 0.8.0
 */

/** @since 0.8.0 */
export { usePresence, useView } from "./durable/gateway/React.js"
