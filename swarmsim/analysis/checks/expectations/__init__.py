"""Judges the items of a scenario's `expect`, and words their failures. Read `evaluation.py` first.

    binding                           resolves the names and times of an expectation against a run
    properties, answer                the judge of each kind of property, and the interface of a judge
    levels, restored, counters        the three families of judges
    quantity                          the value over time that `levels` judges
    recoveries                        the outages that `restored` judges, and their deadlines
    later_entries                     the effects that an expectation with `after` ignores
    hidden_effects                    the check that those later entries hide no failure
    placement                         the judge of `running` and `serving` with `nodes` or `per`
    node_views                        the judge of what a node itself knows, such as `role`, `log` and `gossip`
    caveats, cause_texts              what a PASS leaves out, and the sentences for the causes of a FAIL
    restored_texts                    the sentences of a PASS or an UNKNOWN of `restored`
    level_texts, recovery_texts,
    counter_texts                     the explanation of a FAIL, for each family
    state_texts                       the sentences on the state at one time
    outage_texts, leader_texts        the sentences on an outage, and on a time without a leader
    outage_summary                    the numbers of one outage

The docstring of the parent package follows one expectation from the file to the report.
"""
