/** The suites and the tests take their ports as the harness of the package does. */
export { freePort, freePorts } from "../../src/lab/benchmark/internal/ports.js"
