# Question: how does the heartbeat period trade recovery time against false alarms on a lossy network?
# Expect:   a shorter period finds the crashed worker sooner, and marks more healthy workers DOWN when packets are lost.
# Source:   docs/sweeps.md
#
# swarmsim sweep heartbeat --set cluster.swarm.dispatcher_heartbeat=1s,2s,5s,10s --set timeline.loss.share=0%..30%:15% --measure recovery,false-downs --seeds 1..50
#
# A period of 2 s instead of the default 5 s saves about 7 s of recovery time, without false alarms on a good network.
# Under heavy loss, short periods mark healthy workers DOWN and move their tasks, and the slowest recoveries take longer
# with 1 s than with 2 s.
cluster: {managers: 1, workers: 5, nodes: {m1: {availability: drain}}}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 5}}
timeline:
  - {at: 10s, crash: w1}
  - {at: 10s, loss: w2..w5, share: 10%, for: 90s}
